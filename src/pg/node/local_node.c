/*
 * local_node.c
 *	  Questions about replp2p.local_node, the table whose one row makes a database a node.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "node/local_node.h"
#include "node/names.h"
#include "query/catalog.h"
#include "support/own_lock.h"

bool
rp_extension_exists(void)
{
	return OidIsValid(rp_catalog_table("local_node"));
}

bool
rp_local_node_exists(void)
{
	if (!rp_extension_exists())
		return false;
	rp_own_lock_await(RP_LOCK_NODE);
	return rp_catalog_has_row("local_node");
}

RpNodeStatus
rp_local_node_status(void)
{
	RpNodeStatus status = RP_NODE_NONE;
	RpCatalog catalog;

	rp_own_lock_await(RP_LOCK_NODE);
	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT status FROM replp2p.local_node", SPI_OK_SELECT, NULL, 0) > 0)
		status = rp_node_status_of_name(TextDatumGetCString(rp_column(0, 1)));
	rp_catalog_close(&catalog);
	return status;
}

bool
rp_local_node_exists_or_rejoins(void)
{
	return rp_local_node_exists() || rp_catalog_has_row("rejoining");
}

bool
rp_local_node_is_removed(void)
{
	return rp_catalog_has_row("removed_node");
}

/* pg_upgrade keeps the OID of a database. CREATE DATABASE gives a copy another one. */
bool
rp_local_node_is_upgraded(void)
{
	static RpStatement query = {
		"SELECT FROM replp2p.local_node WHERE system_identifier <> $1 AND database_oid = $2",
		SPI_OK_SELECT};
	RpArg args[] = {rp_arg_int8((int64) GetSystemIdentifier()), rp_arg_oid(MyDatabaseId)};

	return rp_catalog_has_row("local_node") &&
		   rp_statement_execute(&query, args, lengthof(args)) > 0;
}

bool
rp_upgrade_is_prepared(void)
{
	static RpStatement query = {"SELECT FROM replp2p.rejoining WHERE is_upgrade", SPI_OK_SELECT};

	return rp_catalog_has_row("rejoining") && rp_statement_execute(&query, NULL, 0) > 0;
}
