/*
 * like.c
 *	  Lets CREATE TABLE ... LIKE copy the user's definition of an identity column.
 *
 * The server copies the definition of the local sequence, which differs between nodes. For example,
 * it ends with the first ids on their holder. The server does not tell which sequence it has
 * copied, so the copy is recognized by its definition.
 *
 * Called by commands.c.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "nodes/parsenodes.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/divide.h"
#include "sequences/like.h"

static List *
sources_add(List *sources, Oid table)
{
	const ListCell *cell;

	foreach(cell, OidIsValid(table) ? getOwnedSequences(table) : NIL)
	{
		P2pSequence source;
		MemoryContext old;

		if (!rp_sequence_is_divided(lfirst_oid(cell)) ||
			!rp_sequence_is_of_node(lfirst_oid(cell)) ||
			!rp_sequence_read(lfirst_oid(cell), &source))
			continue;
		old = MemoryContextSwitchTo(TopTransactionContext);
		sources = lappend(sources, memcpy(palloc_object(P2pSequence), &source, sizeof(source)));
		MemoryContextSwitchTo(old);
	}
	return sources;
}

List *
rp_like_sources(const Node *statement)
{
	List *sources = NIL;
	const ListCell *cell;

	foreach(cell, IsA(statement, CreateStmt) ? ((const CreateStmt *) statement)->tableElts : NIL)
	{
		const TableLikeClause *like = lfirst(cell);

		if (IsA(like, TableLikeClause) && (like->options & CREATE_TABLE_LIKE_IDENTITY) != 0 &&
			rp_node_current() != NULL)
			sources = sources_add(sources, RangeVarGetRelid(like->relation, NoLock, true));
	}
	return sources;
}

static bool
is_copy(Oid relation, const P2pSequence *source)
{
	P2pSequence copy;
	Relation rel;
	bool is_new;

	if (!rp_sequence_read(relation, &copy) || copy.start != source->start ||
		copy.increment != source->increment || copy.min != source->min || copy.max != source->max)
		return false;
	rel = relation_open(relation, AccessShareLock);
	is_new = rel->rd_createSubid != InvalidSubTransactionId;
	relation_close(rel, AccessShareLock);
	return is_new;
}

void
rp_like_undivide(const List *sources, const List *relations)
{
	const ListCell *source;
	const ListCell *cell;
	RpCatalog catalog;

	CommandCounterIncrement();
	rp_catalog_open(&catalog);
	foreach(source, sources)
	{
		P2pSequence user = p2p_sequence_divide(lfirst(source), 0, 1);

		user.first = (P2pFirstIds) {0};
		foreach(cell, relations)
		{
			if (is_copy(lfirst_oid(cell), lfirst(source)))
				rp_sequence_continue(lfirst_oid(cell), &user, user.start);
		}
	}
	rp_catalog_close(&catalog);
}
