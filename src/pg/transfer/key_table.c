/*
 * key_table.c
 *	  Deletes rows of a copied table by their keys, with a temporary table of keys.
 *
 * Used by join/renew.c and join/patch.c. Types, operators and index expressions of the copied table
 * can execute code of its owner. So the temporary table belongs to this owner, too, and is filled
 * and read with the owner's rights.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/heap.h"
#include "catalog/namespace.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "support/catalog.h"
#include "support/owner.h"
#include "transfer/key_table.h"
#include "transfer/receive_table.h"

#define KEYS "replp2p_keys"

/* Execute a statement as a superuser. */
static uint64
statement_run(const char *sql, int expected)
{
	uint64 n = rp_catalog_execute(sql, expected, NULL, 0);

	CommandCounterIncrement();
	return n;
}

/*
 * Execute a statement on the copied table as its owner. Return how many rows it has processed.
 * Row-level security does not apply to it.
 */
static uint64
statement_run_as_owner(Oid table, const char *sql, int expected)
{
	RpOwner before;
	int result;
	int limit;
	uint64 n;

	rp_owner_begin(rp_table_owner(table), &before);
	/* only function calls have a time limit: slow_code.c */
	limit = rp_time_limit_begin(RP_NO_TIME_LIMIT);
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	rp_owner_statement(sql, table);
	result = SPI_execute(sql, false, 0);
	rp_owner_statement(NULL, InvalidOid);
	if (result != expected)
		elog(ERROR, "unexpected result %s of \"%s\"", SPI_result_code_string(result), sql);
	n = SPI_processed;
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");
	rp_time_limit_end(limit);
	rp_owner_end(&before);
	CommandCounterIncrement();
	return n;
}

/* Return the quoted name of a table. */
static const char *
quoted_name(Relation rel)
{
	return quote_qualified_identifier(get_namespace_name(RelationGetNamespace(rel)),
									  RelationGetRelationName(rel));
}

/* Open the temporary table. */
static Relation
keys_open(LOCKMODE lock)
{
	return table_open(RangeVarGetRelid(makeRangeVar("pg_temp", KEYS, -1), NoLock, false), lock);
}

int64
rp_key_table_fill(RpJoin *join, const P2pCopy *copy, Relation rel, const char *key)
{
	Oid owner = rel->rd_rel->relowner;
	Relation keys;
	int64 n;

	statement_run(psprintf("CREATE TEMPORARY TABLE " KEYS
						   " ON COMMIT DROP AS SELECT %s FROM %s WITH NO DATA",
						   key, quoted_name(rel)),
				  SPI_OK_UTILITY);
	statement_run(psprintf("ALTER TABLE pg_temp." KEYS " OWNER TO %s",
						   quote_identifier(GetUserNameFromId(owner, false))),
				  SPI_OK_UTILITY);
	keys = keys_open(RowExclusiveLock);
	n = rp_join_copy_rows(join, copy, keys);
	table_close(keys, NoLock);
	statement_run("ANALYZE pg_temp." KEYS, SPI_OK_UTILITY);
	return n;
}

bool
rp_key_table_is_unclear(void)
{
	return statement_run("SELECT FROM pg_temp." KEYS " k WHERE NOT (k IS NOT NULL) LIMIT 1",
						 SPI_OK_SELECT) > 0;
}

/* Return the SQL condition that t and k have the same key. */
static char *
keys_equal(void)
{
	Relation keys = keys_open(AccessShareLock);
	TupleDesc desc = RelationGetDescr(keys);
	StringInfoData condition;

	initStringInfo(&condition);
	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);
		const char *name = quote_identifier(NameStr(att->attname));
		/* the operators of a type that is not built in can be in any schema */
		const char *as = att->atttypid >= FirstNormalObjectId ? "::pg_catalog.text" : "";

		appendStringInfo(&condition, "%sk.%s%s = t.%s%s", i > 0 ? " AND " : "", name, as, name, as);
	}
	table_close(keys, NoLock);
	return condition.data;
}

uint64
rp_key_table_delete(Relation rel, bool listed)
{
	const char *sql = listed ? "DELETE FROM ONLY %s t USING pg_temp." KEYS " k WHERE %s"
							 : "DELETE FROM ONLY %s t WHERE NOT EXISTS (SELECT FROM pg_temp." KEYS
							   " k WHERE %s)";

	return statement_run_as_owner(RelationGetRelid(rel),
								  psprintf(sql, quoted_name(rel), keys_equal()), SPI_OK_DELETE);
}

void
rp_join_rows_clear(Relation rel, const char *condition)
{
	(void) statement_run_as_owner(RelationGetRelid(rel),
								  psprintf("DELETE FROM ONLY %s %s", quoted_name(rel), condition),
								  SPI_OK_DELETE);
}

/*
 * The server refuses DELETE in a published table without a replica identity. TRUNCATE is best for
 * subscribers then. If a foreign key forbids that, the whole row is the identity for the moment.
 */
void
rp_join_table_clear(Oid relid)
{
	Relation rel = table_open(relid, RowExclusiveLock);
	char identity = rel->rd_rel->relreplident;
	const char *name = quoted_name(rel);
	PublicationDesc published;
	bool can_delete;

	RelationBuildPublicationDesc(rel, &published);
	can_delete = !published.pubactions.pubdelete || OidIsValid(RelationGetReplicaIndex(rel)) ||
				 identity == REPLICA_IDENTITY_FULL;
	table_close(rel, NoLock);
	if (!can_delete && heap_truncate_find_FKs(list_make1_oid(relid)) == NIL)
	{
		(void) statement_run_as_owner(relid, psprintf("TRUNCATE ONLY %s", name), SPI_OK_UTILITY);
		return;
	}
	if (!can_delete)
		statement_run(psprintf("ALTER TABLE ONLY %s REPLICA IDENTITY FULL", name), SPI_OK_UTILITY);
	(void) statement_run_as_owner(relid, psprintf("DELETE FROM ONLY %s", name), SPI_OK_DELETE);
	if (!can_delete)
		statement_run(psprintf("ALTER TABLE ONLY %s REPLICA IDENTITY %s", name,
							   identity == REPLICA_IDENTITY_NOTHING ? "NOTHING" : "DEFAULT"),
					  SPI_OK_UTILITY);
}

void
rp_key_table_drop(void)
{
	statement_run("DROP TABLE pg_temp." KEYS, SPI_OK_UTILITY);
}

bool
rp_join_rows_replace(RpJoin *join, const P2pVector *after, const char *key, Relation rel,
					 uint64 *rows)
{
	P2pCopy *copy = palloc(sizeof(P2pCopy));
	int64 nkeys;
	bool clear;

	rp_join_request(copy, P2P_COPY_CHANGED_KEYS, rel);
	copy->after = *after;
	nkeys = rp_key_table_fill(join, copy, rel, key);
	clear = nkeys == 0 || !rp_key_table_is_unclear();
	if (nkeys > 0 && clear)
	{
		uint64 ndeleted = rp_key_table_delete(rel, true);
		uint64 ncopied;

		copy->what = P2P_COPY_CHANGED_ROWS;
		ncopied = (uint64) rp_join_copy_rows(join, copy, rel);
		*rows += Max(ncopied, ndeleted);
	}
	rp_key_table_drop();
	elog(DEBUG1, INT64_FORMAT " keys of table \"%s\" have changed since it was copied", nkeys,
		 RelationGetRelationName(rel));
	return clear;
}
