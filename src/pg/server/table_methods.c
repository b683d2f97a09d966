/*
 * table_methods.c
 *	  Replaces the functions of a table's access method in this session.
 *
 * The catalog still says "heap". Only the entry in the relation cache changes, and each rebuild of
 * the entry restores the heap's functions. placement/access.c decides when to replace them.
 *
 * Relies on: the functions in PostgreSQL's tableam.h read rd_tableam at each call.
 * RelationIdGetRelation() in PostgreSQL's relcache.c rebuilds an open entry only if rd_isvalid is
 * false, and keeps its address.
 *
 * If a server differs: a statement writes to a shell without key locks, so it misses rows
 * or duplicate keys.
 *
 * Test: "table_methods" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "utils/rel.h"

#include "server/table_methods.h"

void
rp_table_methods_set(Relation rel, const TableAmRoutine *methods)
{
	rel->rd_tableam = methods;
}

void
rp_table_methods_renew(Oid relid, const TableAmRoutine *methods)
{
	Relation rel = RelationIdGetRelation(relid);

	Assert(rel != NULL);
	rp_table_methods_set(rel, methods);
	RelationClose(rel);
}

bool
rp_table_methods_force(Relation rel, const TableAmRoutine *methods)
{
	bool was_valid = rel->rd_isvalid;

	rel->rd_isvalid = true;
	rp_table_methods_set(rel, methods);
	return was_valid;
}
