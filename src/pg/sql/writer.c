/*
 * writer.c
 *	  The role as which our functions write to a table for their caller.
 *
 * That is the caller, unless it has the rights of the table's owner, for example as a superuser.
 * Then it is that owner, because triggers and types of the table run the owner's code. This code
 * finds its objects by the caller's search_path, as in any other statement.
 *
 * Called by revert_conflict.c and lost_work.c.
 */
#include "postgres.h"

#include "commands/trigger.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/rel.h"

#include "sql/writer.h"

/*
 * If the table has a deferrable trigger, run SET CONSTRAINTS ALL IMMEDIATE. The server refuses to
 * defer a trigger of the owner's statement, because it would fire with the rights of the caller.
 */
static void
deferral_end(Relation rel)
{
	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		if (rel->trigdesc->triggers[i].tgdeferrable)
		{
			AfterTriggerSetState(makeNode(ConstraintsSetStmt));
			return;
		}
	}
}

void
rp_writer_become(Relation rel, RpOwner *before)
{
	Oid owner = rel->rd_rel->relowner;
	char *search_path;

	if (owner == GetUserId() || !has_privs_of_role(GetUserId(), owner))
		return;
	deferral_end(rel);
	search_path = pstrdup(GetConfigOption("search_path", false, false));
	rp_owner_begin(owner, before);
	(void) set_config_option("search_path", search_path, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
}
