/*
 * roles.c
 *	  Commands about roles, and about the owner, privileges and settings of the database.
 *
 * A schema change runs as the role of the same name, and needs the same privileges on each node. So
 * these commands travel like schema changes, if a client runs them in the database of a node.
 *
 * Both the sender and the receiver check whether the roles belong to the group
 * (membership/adopted_roles.c). The origin sends no command about other roles, and a receiver
 * refuses any command that would alter one. But a new membership that links such a role to the
 * group brings it along (send/bring_roles.c).
 *
 * password.c keeps passwords out of the commands. The first superuser is never adopted, but an
 * operator can let its password count as the group's (replp2p.replicate_superuser_password).
 * all_nodes.c refuses the commands that other nodes need and would not get.
 *
 * Called by publish.c for commands of this node, and by run/ for commands of other
 * nodes.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "membership/adopted_roles.h"
#include "query/catalog.h"
#include "schema/command.h"
#include "schema/roles/database_settings.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/one_server.h"
#include "schema/roles/password.h"
#include "schema/roles/roles.h"
#include "schema/stored_settings.h"
#include "support/settings.h"

/* The existing roles that a command alters, or whose members it changes. */
typedef struct Named
{
	int adopted;
	char *foreign;       /* the name of one that does not belong to the group, or NULL */
	bool can_be_adopted; /* that one */
} Named;

static Named named_find(Node *statement, bool is_origin);
static void databases_touch(RpTouched *touched, Node *statement);
static void rename_check(const RenameStmt *statement);
static bool owns_replicated_table(Oid role);
static void peers_admit(void);

bool
rp_roles_are_switched_off(const Node *statement)
{
	return !rp_replicate_roles && rp_command_is_about_roles(statement) &&
		   rp_command_database_setting(statement) == NULL;
}

bool
rp_roles_are_local(Node *statement)
{
	RpTouched touched = {0};

	databases_touch(&touched, statement);
	return (touched.local && !touched.permanent) || named_find(statement, true).foreign != NULL;
}

bool
rp_roles_name_foreign(Node *statement)
{
	return named_find(statement, false).foreign != NULL;
}

void
rp_roles_touch(RpTouched *touched, Node *statement, bool on_request)
{
	Named named = named_find(statement, true);
	bool is_ours = named.adopted > 0 || IsA(statement, CreateRoleStmt);

	databases_touch(touched, statement);
	if (rp_command_new_role_name(statement) != NULL)
		touched->keys =
			list_make1(psprintf("u:%s", quote_identifier(rp_command_new_role_name(statement))));
	if (on_request || rp_command_is_about_database(statement) || touched->local)
		return;
	touched->permanent = is_ours && named.foreign == NULL;
	touched->local = !touched->permanent;
	/* a single membership with a foreign role is a matter of this server */
	if (named.foreign != NULL && is_ours &&
		!(IsA(statement, GrantRoleStmt) && list_length(rp_command_roles(statement)) == 2))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a command for both replicated and local roles"),
				errdetail("Role \"%s\" does not belong to the group.", named.foreign),
				errhint("Use a command of its own for this role."));
	if (touched->permanent && IsA(statement, RenameStmt))
		rename_check((RenameStmt *) statement);
	if (named.foreign != NULL && !rp_one_server_role_warn(statement, named.foreign) &&
		named.can_be_adopted && !IsA(statement, AlterRoleSetStmt))
		ereport(NOTICE,
				errmsg("this command is not replicated, because role \"%s\" does not belong to the "
					   "group",
					   named.foreign));
}

/* Return the role that a command names; InvalidOid for PUBLIC, and if it does not exist. */
static Oid
role_of(const RoleSpec *spec)
{
	return spec->roletype == ROLESPEC_PUBLIC ? InvalidOid : get_rolespec_oid(spec, true);
}

/* Return 1 if a command can add memberships, -1 if it removes some, and otherwise 0. */
static int
membership_action(const Node *statement)
{
	const AlterRoleStmt *alter = (const AlterRoleStmt *) statement;

	if (IsA(statement, GrantRoleStmt))
		return ((const GrantRoleStmt *) statement)->is_grant ? 1 : -1;
	if (IsA(alter, AlterRoleStmt) && list_length(alter->options) == 1 &&
		strcmp(linitial_node(DefElem, alter->options)->defname, "rolemembers") == 0)
		return alter->action;
	return IsA(statement, CreateRoleStmt) ? 1 : 0;
}

/*
 * Sort the roles that a command names. The server's own roles and its superusers can get and give
 * memberships without being adopted. On the origin, the roles that the command brings along are not
 * foreign.
 */
static Named
named_find(Node *statement, bool is_origin)
{
	int action = membership_action(statement);
	Named named = {0};
	char *brought = NULL;
	ListCell *cell;

	foreach(cell, rp_command_roles(statement))
	{
		Oid role = role_of(lfirst(cell));

		if (!OidIsValid(role))
			continue;
		if (rp_role_is_adopted(role) ||
			(rp_replicate_superuser_password && rp_password_is_of_first_superuser(statement)))
			named.adopted++;
		else if (action != 0 && (role < FirstNormalObjectId || superuser_arg(role)))
			continue;
		else if (action > 0 && is_origin && rp_role_can_be_adopted(role))
			brought = GetUserNameFromId(role, false);
		else
		{
			named.foreign = GetUserNameFromId(role, false);
			named.can_be_adopted = rp_role_can_be_adopted(role);
		}
	}
	if (brought != NULL && named.adopted == 0 && !IsA(statement, CreateRoleStmt))
		return (Named) {0, brought, true};
	return named;
}

/* Return where a command names databases: pointers to these names, char **. */
static List *
database_names(Node *statement)
{
	List *names = NIL;
	ListCell *cell;

	if (IsA(statement, AlterRoleSetStmt) && ((AlterRoleSetStmt *) statement)->database != NULL)
		return list_make1(&((AlterRoleSetStmt *) statement)->database);
	if (IsA(statement, AlterDatabaseSetStmt))
		return list_make1(&((AlterDatabaseSetStmt *) statement)->dbname);
	if (!rp_command_is_about_database(statement))
		return NIL;
	if (IsA(statement, AlterOwnerStmt))
		return list_make1(&strVal(((AlterOwnerStmt *) statement)->object));
	foreach(cell, castNode(GrantStmt, statement)->objects)
		names = lappend(names, &strVal(lfirst(cell)));
	return names;
}

/* Return whether a command stores or resets a setting that describes the node. */
static bool
describes_node(Node *statement)
{
	const List *settings = rp_stored_settings(statement);

	return settings != NIL &&
		   rp_setting_describes_node(linitial_node(VariableSetStmt, settings)->name);
}

bool
rp_roles_concern_database(Node *statement, Oid database)
{
	ListCell *cell;

	foreach(cell, describes_node(statement) ? NIL : database_names(statement))
	{
		if (get_database_oid(*(char **) lfirst(cell), true) == database)
			return true;
	}
	return false;
}

bool
rp_roles_owned_include(Node *statement, Oid database)
{
	RpArg args[] = {rp_arg_oid(database), rp_arg_oid(InvalidOid),
					rp_arg_text(IsA(statement, DropOwnedStmt) ? "a" : "o")};
	ListCell *cell;

	foreach(cell, rp_command_changed_roles(statement))
	{
		args[1] = rp_arg_oid(lfirst_oid(cell));
		if (rp_catalog_execute("SELECT FROM pg_shdepend WHERE classid = 'pg_database'::regclass"
							   " AND objid = $1 AND refobjid = $2 AND deptype::text = $3",
							   SPI_OK_SELECT, args, lengthof(args)) > 0)
			return true;
	}
	return false;
}

/* Note whether the command is about the database of the group, or stays on this server. */
static void
databases_touch(RpTouched *touched, Node *statement)
{
	ListCell *cell;

	foreach(cell, database_names(statement))
	{
		if (strcmp(*(char **) lfirst(cell), get_database_name(MyDatabaseId)) != 0 ||
			(rp_command_is_about_database(statement) && describes_node(statement)))
			touched->local = true;
		else if (rp_command_is_about_database(statement))
			touched->permanent = true;
	}
}

/*
 * Check a role that is being renamed. Each change of a row names the owner of its table, including
 * changes that are still in transit.
 */
static void
rename_check(const RenameStmt *statement)
{
	if (owns_replicated_table(get_role_oid(statement->subname, false)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot rename role \"%s\" while it owns replicated tables",
					   statement->subname),
				errdetail("Other nodes may be writing rows that name it as the owner of their "
						  "table."),
				errhint("Create a role with the new name, and use REASSIGN OWNED."));
}

static bool
owns_replicated_table(Oid role)
{
	RpArg args[] = {rp_arg_oid(role)};

	return rp_catalog_execute("SELECT FROM replp2p.tables t JOIN pg_class c ON c.oid = t.relation"
							  " WHERE t.replicated AND c.relowner = $1 LIMIT 1",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

bool
rp_roles_concern_server(Node *statement)
{
	return rp_command_is_about_roles(statement) && database_names(statement) == NIL;
}

void
rp_roles_localize(Node *statement)
{
	ListCell *cell;

	foreach(cell, database_names(statement))
		*(char **) lfirst(cell) = get_database_name(MyDatabaseId);
}

void
rp_roles_guard(Node *statement)
{
	const char *created = rp_command_new_role_name(statement);
	Oid existing = created != NULL ? get_role_oid(created, true) : InvalidOid;
	Named named = named_find(statement, false);

	if (OidIsValid(existing) && !rp_role_is_adopted(existing))
		named.foreign = pstrdup(created);
	if (named.foreign != NULL && rp_password_is_of_first_superuser(statement))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("other nodes cannot change the password of role \"%s\" on this server",
					   named.foreign),
				errhint("Turn on replp2p.replicate_superuser_password here, too. The command is "
						"retried automatically."));
	if (named.foreign != NULL)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("role \"%s\" of this server does not belong to the group", named.foreign),
				errdetail("Other databases may use it, so other nodes cannot alter it."),
				errhint("If it is the same role, run: %s Otherwise rename it here. If the group "
						"had the role before, also create it here, with replp2p.replicate_roles "
						"set to \"off\", and adopt it. The command is retried automatically.",
						rp_role_adoption_command(named.foreign)));
}

void
rp_roles_follow(Node *statement)
{
	const AlterRoleSetStmt *alter = (AlterRoleSetStmt *) statement;

	CommandCounterIncrement();
	if (IsA(statement, CreateRoleStmt))
		rp_role_adopt(rp_node_current(), get_role_oid(((CreateRoleStmt *) statement)->role, false));
	/* RESET ALL must not remove the setting that marks the role as adopted */
	if (IsA(statement, AlterRoleSetStmt) && alter->role != NULL && alter->database != NULL &&
		alter->setstmt->kind == VAR_RESET_ALL)
		rp_role_adopt(rp_node_current(), get_rolespec_oid(alter->role, false));
	if (rp_command_is_about_database(statement))
		peers_admit();
}

/*
 * Let the roles for peers connect, also after REVOKE CONNECT ... FROM PUBLIC. Each server has its
 * own.
 */
static void
peers_admit(void)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT * FROM replp2p._peer_connect_command()", SPI_OK_SELECT, NULL, 0) > 0)
		ExecuteGrantStmt(
			castNode(GrantStmt, rp_command_parse(TextDatumGetCString(rp_column(0, 1)))->stmt));
	rp_catalog_close(&catalog);
}
