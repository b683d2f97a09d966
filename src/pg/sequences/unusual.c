/*
 * unusual.c
 *	  Records the sequences that cannot be divided by their definition alone.
 *
 * CYCLE, INCREMENT -7, and INCREMENT 10 with a MAXVALUE are examples. All nodes store the user's
 * definition of such a sequence, and compute their own one from it (core/p2p_sequence.c).
 *
 * Only a step that all nodes take makes a record: a command, the first join, or the release by a
 * leader. A later join makes none. So a sequence that version 0.2 has left undivided stays as it
 * is, until a command alters it.
 *
 * A small sequence often counts weekdays or the like. It is divided only if it fills a key.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "utils/lsyscache.h"

#include "p2p_numbers.h"

#include "query/catalog.h"
#include "sequences/divide.h"
#include "sequences/first_table.h"
#include "sequences/led_table.h"
#include "sequences/unusual.h"
#include "tables/tables.h"

bool
rp_sequence_fills_key(Oid relation)
{
	static RpStatement tables = {
		"SELECT indrelid FROM pg_index JOIN ("
		" SELECT refobjid, refobjsubid FROM pg_depend"
		" WHERE classid = 'pg_class'::regclass AND objid = $1 AND deptype = 'i'"
		" UNION ALL SELECT adrelid, adnum FROM pg_depend JOIN pg_attrdef a ON a.oid = objid"
		" WHERE classid = 'pg_attrdef'::regclass AND refclassid = 'pg_class'::regclass"
		" AND refobjid = $1) c ON indrelid = refobjid AND refobjsubid = ANY (indkey)"
		" WHERE indisunique",
		SPI_OK_SELECT};
	MemoryContext caller = CurrentMemoryContext;
	RpArg arg = rp_arg_oid(relation);
	const ListCell *cell;
	const List *found;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	found = rp_column_oids(rp_statement_run(&tables, &arg, 1), caller);
	rp_catalog_close(&catalog);
	foreach(cell, found)
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_PARTITIONED_TABLE ||
			rp_table_is_replicated(lfirst_oid(cell)))
			return true;
	}
	return false;
}

bool
rp_unusual_is_due(Oid relation, P2pSequence *sequence)
{
	return rp_sequence_awaits_division(relation, sequence) ||
		   (get_rel_persistence(relation) == RELPERSISTENCE_PERMANENT &&
			rp_sequence_read(relation, sequence) && !p2p_sequence_is_divided(sequence) &&
			p2p_sequence_has_values(sequence, P2P_NUMBERS_LEAST_STEP) &&
			rp_sequence_fills_key(relation));
}

void
rp_unusual_block_choose(Oid relation, uint32 swap)
{
	P2pSequence user;
	P2pPoolBlock block;

	if (!rp_sequence_awaits_division(relation, &user))
		return;
	block = p2p_pool_block_choose(&user, rp_sequence_position(relation, &user), false);
	if (block.part != 0)
		rp_first_table_store(relation, &(P2pFirstIds) {.swap = swap, .record.block = block});
}

void
rp_unusual_record(Oid relation)
{
	P2pSequence user;
	P2pRecord record;

	if (get_rel_relkind(relation) != RELKIND_SEQUENCE || !rp_unusual_is_due(relation, &user) ||
		rp_led_is_whole(relation))
		return;
	user.first = rp_first_table_read(relation);
	record = p2p_sequence_record(&user);
	if (record.increment != 0 || user.first.record.block.part != 0)
		rp_first_table_store(relation, &(P2pFirstIds) {.swap = user.first.swap, .record = record});
}

void
rp_unusual_forget(Oid relation)
{
	if (rp_first_table_read(relation).record.increment != 0 && !rp_sequence_is_divided(relation))
		rp_first_table_clear(relation);
}

void
rp_unusual_check(const List *sequences)
{
	const ListCell *cell;

	foreach(cell, sequences)
	{
		Oid relation = lfirst_oid(cell);
		P2pSequence sequence;

		if (get_rel_persistence(relation) != RELPERSISTENCE_PERMANENT ||
			rp_sequence_is_divided(relation) || !rp_sequence_read(relation, &sequence))
			continue;
		if (!p2p_sequence_has_values(&sequence, P2P_NUMBERS_LEAST_STEP) &&
			rp_sequence_fills_key(relation))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("sequence \"%s\" has too few values for a key", get_rel_name(relation)),
					errdetail("Two nodes would generate the same key, and one row would replace "
							  "the other."),
					errhint("Widen its MINVALUE and MAXVALUE to at least %d values.",
							P2P_NUMBERS_LEAST_STEP));
		ereport(WARNING,
				errmsg("all nodes generate the same values of sequence \"%s\"",
					   get_rel_name(relation)),
				p2p_sequence_has_values(&sequence, P2P_NUMBERS)
					? errhint("Run ALTER SEQUENCE ... AS bigint START WITH %s RESTART.",
							  RP_BIGINT_POOL_START)
					: errhint("If they must differ, leave it at least %d values.", P2P_NUMBERS));
	}
}
