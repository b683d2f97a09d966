/*
 * unverified.c
 *	  Unverified tables, which may differ between the nodes: replp2p.doubted_tables.
 *
 * A few combinations of a change and a concurrent schema change have no rule that gives the same
 * rows in every order. In most cases the nodes still agree, so apply does not stop. It notes the
 * table instead, and health/check_tables.c reports it.
 */
#include "postgres.h"

#include "access/xact.h"

#include "conflict/unverified.h"
#include "query/catalog.h"
#include "versions/log_pass.h"

void
rp_unverified_add(Oid relid)
{
	static RpStatement upsert = {
		"INSERT INTO replp2p.doubted_tables AS d VALUES ($1, pg_catalog.clock_timestamp())"
		" ON CONFLICT (relation) DO UPDATE SET doubted_at = excluded.doubted_at"
		" WHERE d.xmin <> pg_catalog.pg_current_xact_id()::pg_catalog.xid",
		SPI_OK_INSERT};
	RpArg args[] = {rp_arg_oid(relid)};

	rp_statement_execute(&upsert, args, lengthof(args));
}

void
rp_unverified_add_unread(void)
{
	ListCell *cell;

	if (rp_pass_unread == NIL)
		return;
	StartTransactionCommand();
	foreach(cell, rp_pass_unread)
		rp_unverified_add(lfirst_oid(cell));
	CommitTransactionCommand();
	list_free(rp_pass_unread);
	rp_pass_unread = NIL;
}
