/*
 * roles.c
 *	  Gives a joining node the roles of the group, and the properties of the sponsor's database.
 *
 * pg_dump describes neither. So the sponsor sends commands (transfer/lists.c): for each role that
 * its database needs, the attributes and the password; then memberships and settings; then the
 * owner, the privileges and the settings of the database.
 *
 * A role that is missing here is created. It gets no attributes unless the sponsor has adopted it.
 * An existing role is altered only if it is adopted here (membership/adopted_roles.c). preflight()
 * lists the existing roles that are not adopted.
 *
 * A database that was a node before first runs the commands that it has missed (replay.c), so that
 * each finds the roles of its time. The sponsor may have forgotten some. A new database can have
 * the roles of an earlier attempt. So each database builds the same list for itself, and undoes the
 * commands that the sponsor's list lacks. A new database keeps its own privileges, so
 * replp2p.join_commands records which ones a join has added. It outlasts a join that is given up.
 *
 * If the group has given the name of a role to another one meanwhile, the role here must not get
 * the rights of its successor. The missed commands drop or rename it.
 * If it still has the name afterwards, the join waits until an administrator has renamed it.
 *
 * Called by copy.c before the schema is copied, and by differences.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/catalog.h"
#include "catalog/pg_database.h"
#include "commands/user.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_node.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "join/schema/acl.h"
#include "join/schema/guard.h"
#include "join/schema/roles.h"
#include "join/write.h"
#include "membership/adopted_roles.h"
#include "query/catalog.h"
#include "query/privilege_level.h"
#include "schema/command.h"
#include "schema/roles/dropped_roles.h"
#include "schema/roles/identities.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/password.h"
#include "schema/roles/roles.h"
#include "schema/stored_settings.h"
#include "server/compat_statements.h"
#include "support/attempt.h"
#include "support/settings.h"
#include "transfer/list_columns.h"
#include "transfer/lists.h"

/* A command of the sponsor. */
typedef struct Command
{
	const char *text;
	Node *statement;
} Command;

/* Create a role without attributes, and return it. */
static Oid
role_create(const char *name)
{
	CreateRoleStmt *create = makeNode(CreateRoleStmt);
	Oid role;

	create->stmt_type = ROLESTMT_ROLE;
	create->role = pstrdup(name);
	role = CreateRole(make_parsestate(NULL), create);
	CommandCounterIncrement();
	return role;
}

/* Create a role if it is missing. Return it if the join may alter it; otherwise InvalidOid. */
static Oid
role_take(RpNode *node, const RoleSpec *spec, bool is_adopted_there)
{
	Oid role;

	rp_dropped_role_free_name(spec->rolename);
	role = get_rolespec_oid(spec, true);
	if (!OidIsValid(role))
		role = role_create(spec->rolename);
	else if (!rp_role_is_adopted(role) &&
			 (!rp_role_is_adopted_beside(node, role) || rp_role_is_for_peers(role)))
		return InvalidOid;
	if (is_adopted_there)
		rp_role_adopt(node, role);
	return role;
}

/*
 * Return whether a command alters only the roles in `taken`. A GRANT may also name predefined
 * roles.
 */
static bool
alters_only(Node *statement, const List *taken)
{
	ListCell *cell;

	foreach(cell, rp_command_roles(statement))
	{
		Oid role = get_rolespec_oid(lfirst(cell), true);

		if (!OidIsValid(role) ||
			!(list_member_oid(taken, role) ||
			  (IsA(statement, GrantRoleStmt) && IsReservedName(GetUserNameFromId(role, false)))))
			return false;
	}
	return true;
}

/* Callback of rp_attempt(). */
static void
command_run(void *arg)
{
	const Command *command = arg;
	PlannedStmt *planned = makeNode(PlannedStmt);

	planned->commandType = CMD_UTILITY;
	planned->utilityStmt = command->statement;
	/* no code of users: a command about roles has no expressions, and fires no event trigger */
	ProcessUtility(planned, command->text, false, PROCESS_UTILITY_QUERY, NULL, NULL, None_Receiver,
				   NULL);
	rp_roles_follow(command->statement);
}

/* Return whether a command grants or revokes in the name of another role than the owner. */
static bool
has_grantor(const Node *statement)
{
	return IsA(statement, GrantStmt) && ((const GrantStmt *) statement)->grantor != NULL;
}

/* Callback of rp_attempt_any(). */
static void
grant_run(void *arg)
{
	GrantStmt *grant = arg;

	rp_join_grant_as(grant, get_rolespec_oid(grant->grantor, false));
	rp_roles_follow((Node *) grant);
}

/*
 * Run a command in the name of its grantor, so that the privilege ends with that role's grant
 * option. This server can lack the role.
 */
static void
grant_try(const Command *command)
{
	const ErrorData *error = rp_attempt_any(grant_run, command->statement);

	if (error != NULL)
		ereport(WARNING, errcode(error->sqlerrcode),
				errmsg("could not take over a privilege of the sponsor: %s", error->message),
				errdetail("The command is: %s", command->text),
				errhint("Grant the privilege as the owner of the database. The join continues."));
}

/* Run a command that sets a setting. This server may not know it, or may not accept that value. */
static void
setting_try(Command *command)
{
	rp_stored_value_keep_whole(linitial(rp_stored_settings(command->statement)));
	if (!rp_attempt_catch_lasting(command_run, command))
		ereport(WARNING, errmsg("could not take over a setting of the sponsor"),
				errdetail("The command is: %s", command->text),
				errhint("Run it here to see the error. The join continues."));
}

/* Run the RESET of a setting. Any role can store one that the server cannot reset, such as seed. */
static void
reset_try(Command *command)
{
	if (!rp_attempt_catch_lasting(command_run, command))
		ereport(WARNING, errmsg("could not remove a setting that the sponsor does not have"),
				errdetail("It was stored by: %s", command->text),
				errhint("Check its value in pg_db_role_setting. The join continues."));
}

/* Return whether the sponsor's list has a command that is this text, or begins with these words. */
static bool
is_listed(const RpJoinRows *rows, const char *text, bool whole)
{
	size_t length = strlen(text);

	for (int i = 0; i < rows->nrows; i++)
	{
		const char *listed = rp_join_text(rows, i, RP_LIST_ROLE_COMMAND);

		if (strncmp(listed, text, length) == 0 &&
			(listed[length] == '\0' || (!whole && listed[length] == ' ')))
			return true;
	}
	return false;
}

static bool
sponsor_has(const RpJoinRows *rows, const RoleSpec *role)
{
	return role->roletype == ROLESPEC_CSTRING &&
		   is_listed(rows, psprintf("ALTER ROLE %s", quote_identifier(role->rolename)), false);
}

/*
 * Return whether a role of the group may be out of date here. Returns false if another node of this
 * server maintains the role. Also returns false if the sponsor has not adopted the role, since its
 * list then says nothing about it.
 */
static bool
is_left_behind(RpNode *node, const RoleSpec *spec, const RpJoinRows *rows)
{
	Oid role = spec->roletype == ROLESPEC_PUBLIC ? InvalidOid : get_rolespec_oid(spec, true);

	return OidIsValid(role) && rp_role_is_adopted(role) && !rp_role_is_adopted_beside(node, role) &&
		   !is_listed(rows, psprintf("ALTER ROLE %s", quote_identifier(spec->rolename)), true);
}

/* Return whether an earlier attempt of the join has added a command to this node's list. */
static bool
was_copied(const char *text)
{
	RpArg arg = rp_arg_bytes(text, strlen(text));

	return rp_catalog_execute("SELECT FROM replp2p.join_commands WHERE hash = sha256($1)",
							  SPI_OK_SELECT, &arg, 1) > 0;
}

static void
copied_note(const char *text)
{
	RpArg arg = rp_arg_bytes(text, strlen(text));

	(void) rp_catalog_execute("INSERT INTO replp2p.join_commands VALUES (sha256($1))"
							  " ON CONFLICT DO NOTHING",
							  SPI_OK_INSERT, &arg, 1);
}

/* Return whether a role could be dropped. Objects in any database can prevent that. */
static bool
role_drop(const RoleSpec *role)
{
	const char *text = psprintf("DROP ROLE %s", quote_identifier(role->rolename));

	return rp_attempt_catch_lasting(command_run, &(Command) {text, rp_command_parse(text)->stmt});
}

/*
 * Drop a role that the sponsor does not have, if the join has copied it. Otherwise let the command
 * remove all its attributes: an open session could use them to allow its login again. Return
 * whether the command is to run.
 */
static bool
role_disable(const Command *command, const RpJoinRows *rows)
{
	static char *const attributes[] = {"canlogin", "superuser",     "createrole",
									   "createdb", "isreplication", "bypassrls"};
	AlterRoleStmt *alter = castNode(AlterRoleStmt, command->statement);

	if (sponsor_has(rows, alter->role) || (was_copied(command->text) && role_drop(alter->role)))
		return false;
	alter->options = NIL;
	for (size_t i = 0; i < lengthof(attributes); i++)
		alter->options =
			lappend(alter->options, makeDefElem(attributes[i], (Node *) makeBoolean(false), -1));
	ereport(WARNING,
			errmsg("role \"%s\" can no longer log in, because the sponsor does not have it",
				   alter->role->rolename),
			errdetail("The group may have dropped or renamed it."));
	return true;
}

static bool
is_predefined(const RoleSpec *spec)
{
	return spec->roletype == ROLESPEC_CSTRING && IsReservedName(spec->rolename);
}

/*
 * Turn a command of this node's own list into its opposite. Return false if the command must not be
 * undone.
 */
static bool
command_invert(RpNode *node, const Command *command, const RpJoinRows *rows)
{
	Node *statement = command->statement;
	AlterDatabaseSetStmt *database = (AlterDatabaseSetStmt *) statement;
	AlterRoleStmt *alter = (AlterRoleStmt *) statement;
	AlterRoleSetStmt *set = (AlterRoleSetStmt *) statement;
	GrantRoleStmt *membership = (GrantRoleStmt *) statement;
	GrantStmt *privilege = (GrantStmt *) statement;
	Oid granted;

	switch (nodeTag(statement))
	{
		case T_AlterRoleStmt:
			return is_left_behind(node, alter->role, rows) && role_disable(command, rows);
		case T_AlterRoleSetStmt:
			set->setstmt->kind = VAR_RESET;
			set->setstmt->args = NIL;
			return is_left_behind(node, set->role, rows);
		case T_AlterDatabaseSetStmt:
			database->setstmt->kind = VAR_RESET;
			database->setstmt->args = NIL;
			return true;
		case T_GrantRoleStmt:
			granted = get_role_oid(linitial_node(AccessPriv, membership->granted_roles)->priv_name,
								   false);
			membership->is_grant = false;
			membership->behavior = DROP_CASCADE;
			rp_grant_role_options_clear(membership);
			if (is_predefined(linitial(membership->grantee_roles)))
				return is_left_behind(node,
									  &(RoleSpec) {T_RoleSpec, ROLESPEC_CSTRING,
												   GetUserNameFromId(granted, false)},
									  rows);
			return is_left_behind(node, linitial(membership->grantee_roles), rows) &&
				   (granted < FirstNormalObjectId || rp_role_is_adopted(granted));
		case T_GrantStmt:
			privilege->is_grant = privilege->grant_option = false;
			privilege->behavior = DROP_CASCADE;
			/* the sponsor's list revokes only what the owner has granted to PUBLIC */
			if (linitial_node(RoleSpec, privilege->grantees)->roletype == ROLESPEC_PUBLIC)
				return has_grantor(statement);
			return (was_copied(command->text) || is_predefined(linitial(privilege->grantees)) ||
					is_left_behind(node, linitial(privilege->grantees), rows)) &&
				   get_rolespec_oid(linitial(privilege->grantees), false) != rp_database_owner();
		default:
			return false;
	}
}

/* Return the commands that this node would send as a sponsor, as String *, the last one first. */
static List *
own_commands(void)
{
	MemoryContext memory = CurrentMemoryContext;
	List *commands = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_copy_roles();
	MemoryContextSwitchTo(memory);
	for (uint64 i = 0; i < n; i++)
		commands = lcons(makeString(TextDatumGetCString(rp_column(i, RP_LIST_ROLE_COMMAND + 1))),
						 commands);
	rp_catalog_close(&catalog);
	return commands;
}

/*
 * Return whether a command of a new database concerns this group. Its roles may have been adopted
 * for another one, and then must not lose their logins.
 */
static bool
concerns_group(const Command *command, const RpJoinRows *rows)
{
	ListCell *cell;

	foreach(cell, rp_command_roles(command->statement))
	{
		if (sponsor_has(rows, lfirst(cell)))
			return true;
	}
	return IsA(command->statement, AlterDatabaseSetStmt) || was_copied(command->text);
}

/*
 * Remove the privileges, memberships, settings and attributes that roles of the group have here,
 * but not on the sponsor. The same holds for the settings of the database.
 */
static void
surplus_undo(const RpJoin *join, const List *own, const RpJoinRows *rows)
{
	const ListCell *cell;

	foreach(cell, own)
	{
		Command command = {strVal(lfirst(cell)), rp_command_parse(strVal(lfirst(cell)))->stmt};

		rp_roles_localize(command.statement);
		if (is_listed(rows, command.text, true) || rp_roles_are_switched_off(command.statement) ||
			!(rp_join_had_tables(join) || concerns_group(&command, rows)) ||
			!command_invert(join->node, &command, rows))
			continue;
		if (has_grantor(command.statement))
			grant_run(command.statement);
		else if (rp_stored_settings(command.statement) != NIL)
			reset_try(&command);
		else
			command_run(&command);
	}
}

/* Return the role whose generation a command sets, or NULL. */
static char *
marked_role(const Node *statement)
{
	const AlterRoleSetStmt *set = (const AlterRoleSetStmt *) statement;

	return IsA(set, AlterRoleSetStmt) && set->role != NULL && set->setstmt->kind == VAR_SET_VALUE &&
				   strcmp(set->setstmt->name, RP_GENERATION_SETTING) == 0
			   ? set->role->rolename
			   : NULL;
}

/* Return the names that the sponsor has in a later generation than this server, as char *. */
static List *
reused_names(const RpJoinRows *rows)
{
	List *names = NIL;

	for (int i = 0; i < rows->nrows; i++)
	{
		Node *statement = rp_command_parse(rp_join_text(rows, i, RP_LIST_ROLE_COMMAND))->stmt;
		char *name = marked_role(statement);
		Oid role = name != NULL ? get_role_oid(name, true) : InvalidOid;

		if (OidIsValid(role) &&
			pg_strtoint32(ExtractSetVariableArgs(((AlterRoleSetStmt *) statement)->setstmt)) >
				rp_generation_of(role))
			names = lappend(names, name);
	}
	return names;
}

void
rp_join_roles_add(RpJoin *join, const List *except)
{
	const RpJoinRows *rows =
		rp_replicate_roles && rp_apply_ddl ? rp_join_list(join, P2P_COPY_ROLES) : NULL;
	List *added = NIL;

	for (int i = 0; rows != NULL && i < rows->nrows; i++)
	{
		const char *text = rp_join_text(rows, i, RP_LIST_ROLE_COMMAND);
		Command command = {text, rp_command_parse(text)->stmt};
		const AlterRoleStmt *alter = (AlterRoleStmt *) command.statement;
		char *marked = marked_role(command.statement);

		/* without its generation, a new role would pass for a former one */
		if (marked != NULL && list_member(added, makeString(marked)))
		{
			rp_roles_localize(command.statement);
			command_run(&command);
		}
		if (!IsA(alter, AlterRoleStmt) || OidIsValid(get_rolespec_oid(alter->role, true)) ||
			list_member(except, makeString(alter->role->rolename)))
			continue;
		(void) role_take(join->node, alter->role, rp_join_bool(rows, i, RP_LIST_ROLE_IS_ADOPTED));
		command_run(&command);
		added = lappend(added, makeString(alter->role->rolename));
	}
}

bool
rp_join_roles_are_reused(RpJoin *join)
{
	bool found;

	rp_join_write_begin(join);
	found = rp_replicate_roles && rp_apply_ddl &&
			reused_names(rp_join_list(join, P2P_COPY_ROLES)) != NIL;
	rp_join_write_commit(join);
	return found;
}

/* ERROR for a role of the group whose name belongs to another role on the sponsor. */
static void
former_roles_check(RpJoin *join, const RpJoinRows *rows)
{
	ListCell *cell;

	foreach(cell, reused_names(rows))
	{
		Oid role = get_role_oid(lfirst(cell), true);

		if (OidIsValid(role) && rp_role_is_adopted_beside(join->node, role))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("role \"%s\" of this server is a former role of the group",
						   (char *) lfirst(cell)),
					errhint("The join continues when the other nodes on this server have applied "
							"all schema changes."));
		if (OidIsValid(role) && rp_role_is_adopted(role))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("role \"%s\" of this server may be a former role of the group",
						   (char *) lfirst(cell)),
					errdetail("The group has dropped or renamed a role of this name."),
					errhint(
						"Run SET replp2p.replicate_ddl = off here, rename the role, and run ALTER "
						"ROLE ... NOLOGIN for it. The join then continues, and creates the "
						"present role."));
	}
}

void
rp_join_roles_copy(RpJoin *join)
{
	RpJoinRows *rows;
	List *taken = NIL;
	const char *rights;
	const List *own;
	const ListCell *cell;

	if (!rp_apply_ddl)
		return;
	rows = rp_join_list(join, P2P_COPY_ROLES);
	rp_join_write_begin(join);
	rights = rp_join_rights_fingerprint();
	if (rp_replicate_roles)
		former_roles_check(join, rows);
	own = own_commands();
	surplus_undo(join, own, rows);
	for (int i = 0; i < rows->nrows; i++)
	{
		const char *text = rp_join_text(rows, i, RP_LIST_ROLE_COMMAND);
		Command command = {text, rp_command_parse(text)->stmt};
		Node *statement = command.statement;

		if (rp_roles_are_switched_off(statement))
			continue;
		rp_password_put(statement, rp_join_text(rows, i, RP_LIST_ROLE_VERIFIER));
		rp_roles_localize(statement);
		if (rp_replicate_superuser_password && rp_password_is_of_first_superuser(statement))
			command_run(&command);
		else if (IsA(statement, AlterRoleStmt))
			taken = lappend_oid(taken, role_take(join->node, ((AlterRoleStmt *) statement)->role,
												 rp_join_bool(rows, i, RP_LIST_ROLE_IS_ADOPTED)));
		if (!alters_only(statement, taken))
			continue;
		if (IsA(statement, AlterRoleSetStmt) || IsA(statement, AlterDatabaseSetStmt))
			setting_try(&command);
		else if (has_grantor(statement))
			grant_try(&command);
		else
			command_run(&command);
	}
	if (rp_join_had_tables(join))
		rp_join_guard_rights(rights);
	CommandCounterIncrement();
	foreach(cell, rp_join_had_tables(join) ? NIL : list_difference(own_commands(), own))
		copied_note(strVal(lfirst(cell)));
	rp_join_write_commit(join);
}

void
rp_join_roles_keep(void)
{
	(void) rp_catalog_execute("DELETE FROM replp2p.join_commands", SPI_OK_DELETE, NULL, 0);
}

void
rp_join_owners_check(RpJoin *join)
{
	const RpJoinRows *owners = rp_join_list(join, P2P_COPY_OWNERS);

	rp_join_write_begin(join);
	for (int i = 0; i < owners->nrows; i++)
	{
		const char *name = rp_join_text(owners, i, 0);
		Oid role = get_role_oid(name, true);

		if (OidIsValid(role) && rp_privilege_level(role) > rp_join_number(owners, i, 1))
			ereport(
				ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("role \"%s\" is a superuser here, or can become one, but not at the sponsor",
					   name),
				errdetail("The code in its objects would run here with all rights."),
				errhint("Rename one of the two roles, or give both the same rights. The join then "
						"continues."));
	}
	rp_join_write_commit(join);
}
