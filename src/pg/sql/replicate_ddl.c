/*
 * replicate_ddl.c
 *	  replicate_ddl(): run a command on all nodes that is not sent automatically.
 */
#include "postgres.h"

#include "fmgr.h"
#include "utils/builtins.h"

#include "membership/setup.h"
#include "node/shmem.h"
#include "schema/command.h"
#include "schema/send/publish.h"

PG_FUNCTION_INFO_V1(rp_sql_replicate_ddl);

/* SQL: replicate_ddl(command text). */
Datum
rp_sql_replicate_ddl(PG_FUNCTION_ARGS)
{
	char *command = RP_ARG_TEXT(0, "command");

	rp_writable_required("replp2p.replicate_ddl()");
	(void) rp_node_required();
	if (!rp_command_may_be_requested(rp_command_parse(command)->stmt))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("this command cannot be replicated"), errhint("Run it on each node."));
	rp_publish_command(command);
	PG_RETURN_VOID();
}
