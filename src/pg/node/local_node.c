/*
 * local_node.c
 *	  Questions about replp2p.local_node, the table whose one row makes a database a node.
 */
#include "postgres.h"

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
