/*
 * temporary_casts.c
 *	  Refuses casts that end with a session.
 *
 * pg_dump omits temporary schemas, but a cast is in no schema. Any role can create a temporary one.
 * pg_dump then fails, or writes a command that a joining node cannot run. So such a cast is refused
 * in each database that has the extension, whether or not commands are replicated. A cast that is
 * older than the extension stops a join with an error that names it (transfer/dump.c).
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_cast.h"
#include "parser/parse_type.h"
#include "utils/lsyscache.h"

#include "guard/temporary_casts.h"
#include "node/local_node.h"
#include "schema/temporary.h"

void
rp_temporary_casts_utility(RpUtilityCall *call)
{
	const CreateCastStmt *create = (CreateCastStmt *) call->planned->utilityStmt;
	ObjectAddress cast = {CastRelationId};
	Oid source;
	Oid target;

	if (!IsA(create, CreateCastStmt) || !rp_extension_exists())
	{
		rp_utility_continue(call);
		return;
	}
	source = typenameTypeId(NULL, create->sourcetype);
	target = typenameTypeId(NULL, create->targettype);
	rp_utility_continue(call);
	CommandCounterIncrement();
	cast.objectId = get_cast_oid(source, target, true);
	if (OidIsValid(cast.objectId) && rp_temporary(&cast) != RP_NOT_TEMPORARY)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot create a cast that depends on a temporary object"),
				errdetail("No node could join while the cast exists."),
				errhint("Use permanent types and functions, or call the function directly."));
}
