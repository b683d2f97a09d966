/*
 * replicated.c
 *	  The rule that decides which tables other nodes may change.
 *
 * THE RULE: a receiver never trusts a sender. Whatever a member sends, it changes only ordinary,
 * permanent tables of users, and adds rows to the published tables of the extension. It never
 * changes a table of the server or of the extension. Otherwise a change of pg_catalog.pg_authid
 * would make a hostile member a superuser here, and a change of replp2p.members would add a node to
 * the group.
 *
 * This file decides that for every kind of change, on both sides:
 *
 *	  capture/decode_relation.c		which tables are sent at all
 *	  rows/map_build.c				each description that arrives, before the table is locked or
 *									opened; so also TRUNCATE, and kinds of changes to come
 *	  conflict/handlers_catalog.c	for which tables a member may set a handler
 *	  sql/revert_conflict.c			a refused change that an operator has skipped stays refused
 *
 * Changes never reach other tables by way of a permitted one: a change of a partitioned table is
 * refused, since each partition is sent under its own name, and neither rows nor TRUNCATE go down
 * an inheritance tree.
 *
 * A table also must have the same owner on the node that sends a change of it: the role of the same
 * name. Otherwise the owner of a schema could drop another role's table on the sending node, create
 * its own table of the same name, and so write into the table on this node, or choose how its
 * conflicts are decided. So the name of the owner is sent with each description of a table, and
 * with each change of a conflict handler. replp2p.allow_different_owners permits different names.
 *
 * replp2p.excluded_tables is not part of the rule, because each node has its own list. Changes that
 * other nodes make to a table that is excluded here are still applied.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/catalog.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "query/catalog.h"
#include "support/settings.h"
#include "tables/replicated.h"

const char *
rp_system_relation_reason(Oid relation, Form_pg_class class)
{
	const char *schema = get_namespace_name(class->relnamespace);

	if (relation < FirstNormalObjectId || schema == NULL || IsReservedName(schema) ||
		strcmp(schema, "information_schema") == 0)
		return "It is a system table.";
	if (strcmp(schema, RP_SCHEMA) == 0)
		return "It belongs to the extension itself.";
	if (strcmp(schema, "pglogical") == 0)
		return "It belongs to pglogical, and describes one server.";
	return NULL;
}

RpControlKind
rp_control_kind(const char *schema, const char *table)
{
	static const char *const tables[RP_CONTROL_KINDS] = {
		[RP_CONTROL_MEMBERSHIP] = RP_MEMBERSHIP_LOG,
		[RP_CONTROL_HANDLER_CHANGE] = RP_HANDLER_LOG,
		[RP_CONTROL_SCHEMA_CHANGE] = RP_SCHEMA_LOG,
		[RP_CONTROL_TURN] = RP_TURNS,
		[RP_CONTROL_CLOSURE] = RP_SENT_CLOSURES,
		[RP_CONTROL_MARK] = RP_SENT_SEQUENCE_MARKS,
		[RP_CONTROL_NOTIFICATION] = RP_SENT_NOTIFICATIONS,
		[RP_CONTROL_EXEMPTION] = RP_SENT_EXEMPTIONS,
	};

	if (strcmp(schema, RP_SCHEMA) != 0)
		return RP_CONTROL_NONE;
	for (int kind = RP_CONTROL_NONE + 1; kind < RP_CONTROL_KINDS; kind++)
	{
		if (strcmp(table, tables[kind]) == 0)
			return (RpControlKind) kind;
	}
	return RP_CONTROL_NONE;
}

/* Return whether other members add rows to this table of the extension. */
static bool
is_published(Form_pg_class class)
{
	const char *schema = get_namespace_name(class->relnamespace);

	return schema != NULL && rp_control_kind(schema, NameStr(class->relname)) != RP_CONTROL_NONE;
}

const char *
rp_never_replicated_reason(Oid relation, Form_pg_class class)
{
	if (class->relkind != RELKIND_RELATION && class->relkind != RELKIND_PARTITIONED_TABLE)
		return "It is not a table.";
	if (class->relpersistence != RELPERSISTENCE_PERMANENT)
		return "It is temporary or unlogged.";
	return is_published(class) ? NULL : rp_system_relation_reason(relation, class);
}

const char *
rp_table_refusal(Oid relation, const char *(*rule)(Oid relation, Form_pg_class class))
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relation));
	const char *why = NULL;

	if (HeapTupleIsValid(tuple))
	{
		why = rule(relation, (Form_pg_class) GETSTRUCT(tuple));
		ReleaseSysCache(tuple);
	}
	return why;
}

bool
rp_owner_fits(Oid relation, const char *there)
{
	const char *here = GetUserNameFromId(rp_table_owner(relation), true);

	return rp_allow_different_owners || (here != NULL && strcmp(here, there) == 0);
}

void
rp_owner_refuse(const char *schema, const char *table, Oid here, const char *there)
{
	ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			errmsg("table \"%s.%s\" has different owners on this node and on the node that wrote "
				   "the change",
				   schema, table),
			errdetail("It belongs to role \"%s\" here, and to role \"%s\" there.",
					  GetUserNameFromId(here, false), there),
			errhint("Find out who has created or altered the table. "
					"If this is right, give it the same owner by ALTER TABLE ... "
					"OWNER TO, or set replp2p.allow_different_owners. "
					"The change is then applied automatically."));
}
