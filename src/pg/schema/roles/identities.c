/*
 * identities.c
 *	  Ensures that the names in a command denote the same roles on another node.
 *
 * All nodes run the commands in one order, so a name usually does. But roles belong to the server.
 * Another node on it can be ahead or behind, a node that joins again has missed commands, and an
 * administrator can give a role more rights on one server. So a command carries three texts for
 * each role that it uses:
 *
 *	  name
 *	  level			its privilege level on the origin. A command must not delegate the rights of a
 *					role whose level is higher here
 *	  generation	of an adopted role; FIRST_SUPERUSER; or NOT_ADOPTED
 *
 * The generation tells a role from former roles of the same name. It is 0 for a name that the group
 * has not used before. Otherwise it is the logical time of the command that has given the name to
 * the role, and the role has it as a setting.
 *
 * Each server chooses the name of its first superuser, and no other node may alter that role. It is
 * the author of so many commands that the origin does not ask for it (ask_members.c). Instead, a
 * server that lacks the name creates a superuser that cannot log in.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "membership/adopted_roles.h"
#include "schema/roles/dropped_roles.h"
#include "schema/roles/identities.h"
#include "schema/roles/named_roles.h"
#include "support/settings.h"
#include "support/texts.h"

#define FIRST_SUPERUSER "first"
#define NOT_ADOPTED ""

/* What a command says about one role. */
typedef struct Identity
{
	const char *name;
	RpPrivilegeLevel privilege_level;
	const char *generation;
} Identity;

static char *generation_text(Oid role);
static char *generation_next(const char *name);
static List *identities_read(const RpSchemaEntry *entry);
static void generation_check(const Identity *identity, Oid role);
static void privilege_level_check(const RpSchemaEntry *entry, const Identity *identity, Oid role);
static const char *name_of(const RoleSpec *role, const RpSchemaEntry *entry);

Datum
rp_identities_of(Node *statement, Oid author)
{
	char *new_name = rp_command_new_role_name(statement);
	List *texts = NIL;
	ListCell *cell;

	foreach(cell, rp_roles_existing(rp_command_named_roles(statement), author))
	{
		Oid role = lfirst_oid(cell);

		texts = lappend(texts, GetUserNameFromId(role, false));
		texts = lappend(texts, psprintf("%d", rp_privilege_level(role)));
		texts = lappend(texts, generation_text(role));
	}
	if (new_name != NULL)
		texts = list_concat(texts, list_make3(new_name, "0", generation_next(new_name)));
	return rp_texts_array(texts);
}

static char *
generation_text(Oid role)
{
	if (role == BOOTSTRAP_SUPERUSERID)
		return FIRST_SUPERUSER;
	return rp_role_adoption(role) == RP_ADOPTION_GROUP ? psprintf("%d", rp_generation_of(role))
													   : NOT_ADOPTED;
}

/* Return the generation of a role that gets a name now. A forgotten command may have used it. */
static char *
generation_next(const char *name)
{
	RpArg arg = rp_arg_text(name);

	return rp_catalog_text("SELECT CASE WHEN min(logical_time) > 1 OR bool_or($1 = ANY (roles))"
						   " THEN max(logical_time) + 1 ELSE 0 END::text FROM replp2p.schema_log",
						   &arg, 1);
}

void
rp_identities_require(const RpSchemaEntry *entry)
{
	const char *new_name = rp_command_new_role_name(entry->raw->stmt);
	ListCell *cell;

	foreach(cell, identities_read(entry))
	{
		const Identity *identity = lfirst(cell);
		Oid role = get_role_oid(identity->name, true);
		bool is_first = strcmp(identity->generation, FIRST_SUPERUSER) == 0;

		if (!OidIsValid(role) && is_first && rp_replicate_roles)
			rp_role_command_run(
				psprintf("CREATE ROLE %s SUPERUSER NOLOGIN", quote_identifier(identity->name)));
		if (!OidIsValid(role) || (new_name != NULL && strcmp(identity->name, new_name) == 0))
			continue;
		if (rp_replicate_roles && !is_first && strcmp(identity->generation, NOT_ADOPTED) != 0)
			generation_check(identity, role);
		privilege_level_check(entry, identity, role);
	}
}

/* Return a list of Identity *. */
static List *
identities_read(const RpSchemaEntry *entry)
{
	List *texts = rp_texts_list(entry->roles);
	List *identities = NIL;

	for (int i = 0; i + 2 < list_length(texts); i += 3)
	{
		Identity *identity = palloc_object(Identity);

		identity->name = list_nth(texts, i);
		identity->privilege_level = (RpPrivilegeLevel) pg_strtoint32(list_nth(texts, i + 1));
		identity->generation = list_nth(texts, i + 2);
		identities = lappend(identities, identity);
	}
	return identities;
}

/* ERROR for a role of another generation, unless an administrator has adopted it by hand. */
static void
generation_check(const Identity *identity, Oid role)
{
	RpAdoption adoption = rp_role_adoption(role);

	if ((adoption != RP_ADOPTION_GROUP && adoption != RP_ADOPTION_DROPPED) ||
		rp_generation_of(role) == pg_strtoint32(identity->generation))
		return;
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("role \"%s\" of this server is not the one that a schema change names",
				   identity->name),
			errdetail("The group has given this name to one role after another."),
			errhint("If another node on this server is behind, let it catch up. Otherwise make the "
					"change here for the right role, with replp2p.replicate_ddl set to \"off\", "
					"and call replp2p.skip_failed()."));
}

/*
 * ERROR if a command concerns a superuser in place of an ordinary role. It could give that
 * superuser an object, a member or a password. exec_context.c checks the author.
 */
static void
privilege_level_check(const RpSchemaEntry *entry, const Identity *identity, Oid role)
{
	ListCell *cell;

	foreach(cell, rp_command_delegated_roles(entry->raw->stmt))
	{
		if (strcmp(name_of(lfirst(cell), entry), identity->name) == 0 &&
			rp_privilege_level(role) > identity->privilege_level)
			ereport(
				ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("role \"%s\" is a superuser here, or can become one, but not at the origin",
					   identity->name),
				errhint("Rename the superuser here, and create an ordinary role, with "
						"replp2p.replicate_roles set to \"off\". The command is retried "
						"automatically."));
	}
}

int32
rp_generation_of(Oid role)
{
	const char *setting = rp_role_setting_get(role, RP_GENERATION_SETTING);

	return setting != NULL ? (int32) strtol(setting, NULL, 10) : 0;
}

void
rp_generation_mark(const RpSchemaEntry *entry)
{
	const AlterRoleSetStmt *alter = (const AlterRoleSetStmt *) entry->raw->stmt;
	const char *name = rp_command_new_role_name(entry->raw->stmt);
	ListCell *cell;

	if (IsA(alter, AlterRoleSetStmt) && alter->database != NULL &&
		alter->setstmt->kind == VAR_RESET_ALL)
		name = name_of(alter->role, entry);
	foreach(cell, name != NULL ? identities_read(entry) : NIL)
	{
		const Identity *identity = lfirst(cell);
		int32 generation = (int32) strtol(identity->generation, NULL, 10);

		if (strcmp(identity->name, name) == 0)
			rp_role_setting_store(rp_node_current(), get_role_oid(name, false),
								  RP_GENERATION_SETTING,
								  generation > 0 ? psprintf("%d", generation) : NULL);
	}
}

/* Return the name of a role in a command, or "" for PUBLIC and ALL. */
static const char *
name_of(const RoleSpec *role, const RpSchemaEntry *entry)
{
	if (role == NULL || role->roletype == ROLESPEC_PUBLIC)
		return "";
	return role->roletype == ROLESPEC_CSTRING ? role->rolename : entry->context.role;
}
