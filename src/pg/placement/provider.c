/*
 * provider.c
 *	  Writes and removes the lists of replicas.
 *
 * A list is a security label. So the server stores it with its table, dumps it and drops it, and it
 * reaches all nodes as a schema change. A list makes nodes delete rows. So a client of a node
 * cannot write a list with SECURITY LABEL, which would bypass the checks of set_placement().
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "commands/seclabel.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "node/local_node.h"
#include "node/workers/worker.h"
#include "placement/provider.h"
#include "placement/shell.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/actor.h"
#include "schema/run/run.h"
#include "schema/send/publish.h"
#include "tables/excluded.h"
#include "tables/writable_label.h"

/* The table whose list this process is writing. */
static Oid publishing = InvalidOid;

/* Return whether a worker runs the command for another node, and not for a user's function. */
static bool
is_of_the_group(void)
{
	return rp_in_worker &&
		   (rp_command_running != NULL ? IsA(rp_command_running, SecLabelStmt)
									   : !rp_is_users_statement(NULL, InvalidOid) && superuser());
}

/* Called by SECURITY LABEL, also when it comes from another node. */
static void
label_check(const ObjectAddress *object, const char *label)
{
	RpPlacement placement;

	if (object->classId != RelationRelationId || object->objectSubId != 0 ||
		(label != NULL && !rp_placement_read(label, &placement)))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("invalid security label for provider \"%s\"", RP_LABEL_PROVIDER),
				errhint("Call replp2p.set_placement()."));
	if (object->objectId != publishing && !is_of_the_group() && rp_local_node_exists())
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("only replp2p.set_placement() can choose the nodes of a table"),
				errhint("To restore a dump into a node, be a superuser, or use the option "
						"--no-security-labels."));
	publishing = InvalidOid;
	if (label != NULL)
		rp_writable_label_prepare(object->objectId);
	rp_shells_changed(object->objectId);
}

void
rp_provider_install(void)
{
	register_label_provider(RP_LABEL_PROVIDER, label_check);
}

void
rp_placement_publish(Oid relation, const RpPlacement *placement)
{
	char *command =
		psprintf("SECURITY LABEL FOR " RP_LABEL_PROVIDER " ON TABLE %s IS %s",
				 rp_pinned_name(relation),
				 placement == NULL ? "NULL" : quote_literal_cstr(rp_placement_label(placement)));

	publishing = relation;
	PG_TRY();
	{
		rp_publish_command(command);
	}
	PG_FINALLY();
	{
		publishing = InvalidOid;
	}
	PG_END_TRY();
}

void
rp_placements_forget(void)
{
	(void) rp_catalog_execute(
		"DELETE FROM pg_catalog.pg_seclabel WHERE provider = '" RP_LABEL_PROVIDER "'",
		SPI_OK_DELETE, NULL, 0);
	if (OidIsValid(rp_catalog_table("aside_tables")))
		rp_aside_remove(InvalidOid);
	rp_shells_changed(InvalidOid);
}
