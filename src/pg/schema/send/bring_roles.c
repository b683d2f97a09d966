/*
 * bring_roles.c
 *	  Lets a command bring along the roles that it needs, and that the group lacks.
 *
 * A command needs its author and the roles that it names. If a node lacked one, apply would stop
 * there. All members have the roles that the group has adopted, so using these costs nothing.
 * Otherwise the origin asks the members (roles/ask_members.c), and then does one of these:
 *
 *	  bring it		It adopts the role, and sends the commands with which a join would create it.
 *					The roles of which it is a member come along, since they give it rights
 *	  use it		Each member has a suitable role. That is the rule if roles are not replicated,
 *					for a role that is kept out, and for the role for peers
 *	  refuse		A member lacks the role and cannot get it, or has an unrelated one of that name
 *
 * The commands that bring a role have no author. Each server runs them as its first superuser. The
 * role gets no right by this that it does not have on the origin.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "membership/adopted_roles.h"
#include "query/catalog.h"
#include "schema/roles/all_nodes.h"
#include "schema/roles/ask_members.h"
#include "schema/roles/identities.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/password.h"
#include "schema/roles/roles.h"
#include "schema/send/bring_roles.h"
#include "server/compat_version.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/texts.h"

/* How long a session relies on the answer that all members have a suitable role. */
#define REMEMBER_US (10 * USECS_PER_SEC)

/* A role that a command needs, and that is not known to be on all nodes. */
typedef struct Need
{
	Oid role;
	const char *name;
	bool is_author;
	bool is_delegated; /* the command uses its rights, or makes them available to others */
	bool is_altered;   /* other nodes change its memberships or attributes */
	List *answers;     /* RpRoleAnswer * */
} Need;

/* What to do for the roles of a command. The lists have OIDs. */
typedef struct Decision
{
	List *brought;
	List *confirmed; /* adopted by hand, and all members have them */
	List *namesakes; /* RpRoleAnswer * about the name that the command gives; NIL if not asked */
} Decision;

/* The roles that were suitable for any use, in TopMemoryContext, and since when. */
static List *suitable = NIL;
static int64 suitable_since_us = 0;

static Decision decision_make(const RpOutgoing *command);
static bool is_known(const Need *need);
static bool need_decide(const Need *need, Decision *decision);
static bool is_shared_superuser(const Need *need);
static bool is_of_group(const Need *need);
static void unrelated_check(const Need *need);
static void sharing_check(const Need *need);
static void suitable_check(const Need *need, bool is_brought);
static void suitable_remember(const Need *need);
static List *parents_of(Oid role);
static void definitions_send(RpNode *node, const List *roles);
static bool is_definition(Node *statement, const List *roles);
static void definition_send(RpNode *node, const char *text, const char *verifier);
pg_noreturn static void missing_refuse(const char *name, const RpRoleAnswer *answer);

static bool
says(const RpRoleAnswer *answer, uint32 flag)
{
	return (answer->flags & flag) != 0;
}

void
rp_roles_bring(RpOutgoing *command)
{
	Decision decision = decision_make(command);
	ListCell *cell;

	command->namesakes = decision.namesakes;
	foreach(cell, list_concat_copy(decision.brought, decision.confirmed))
		rp_role_adopt(command->node, lfirst_oid(cell));
	foreach(cell, decision.brought)
	{
		const char *name = GetUserNameFromId(lfirst_oid(cell), false);

		definition_send(command->node, psprintf("CREATE ROLE %s", quote_identifier(name)), NULL);
		ereport(NOTICE, errmsg("role \"%s\" belongs to the group now", name));
	}
	if (decision.brought != NIL)
		definitions_send(command->node, decision.brought);
}

void
rp_roles_bring_check(const RpOutgoing *command)
{
	(void) decision_make(command);
}

static Decision
decision_make(const RpOutgoing *command)
{
	Node *statement = command->statement;
	List **losing = rp_command_losing_roles(statement);
	List *named =
		list_difference_ptr(rp_command_named_roles(statement), losing != NULL ? *losing : NIL);
	List *delegated = rp_roles_existing(rp_command_delegated_roles(statement), command->role);
	List *altered = rp_roles_existing(rp_command_roles(statement), InvalidOid);
	List *changed = !command->is_requested && rp_roles_concern_server(statement)
						? rp_command_changed_roles(statement)
						: NIL;
	List *roles = rp_roles_existing(named, command->role);
	const char *new_name = rp_command_new_role_name(statement);
	RpRoleLinks *links = rp_role_links_make(command->node);
	bool is_connected = false;
	Decision decision = {0};

	/* the list grows meanwhile */
	for (int i = 0; i < list_length(roles); i++)
	{
		Oid role = list_nth_oid(roles, i);
		Need need = {.role = role,
					 .is_author = role == command->role,
					 .is_delegated = list_member_oid(delegated, role),
					 .is_altered = list_member_oid(altered, role)};

		if (is_known(&need) || list_member_oid(decision.brought, role))
			continue;
		need.name = GetUserNameFromId(role, false);
		need.answers = rp_members_ask_role(links, need.name);
		is_connected = true;
		if (need_decide(&need, &decision))
		{
			List *parents = parents_of(role);

			roles = list_concat(roles, parents);
			altered = list_concat(altered, parents);
		}
		if (list_member_oid(changed, role))
			sharing_check(&need);
	}
	/* rp_new_role_check() would have to connect again */
	if (is_connected && new_name != NULL)
		decision.namesakes = rp_members_ask_role(links, new_name);
	rp_role_links_close(links);
	return decision;
}

/*
 * Return whether all members have a role, or create it themselves (roles/identities.c). A server
 * that had a role before it joined keeps its own, and lets no other node alter that.
 */
static bool
is_known(const Need *need)
{
	Oid role = need->role;

	if (rp_role_is_predefined(role) || (role == BOOTSTRAP_SUPERUSERID && rp_replicate_roles))
		return true;
	if (need->is_altered)
		return false;
	return rp_role_adoption(role) == RP_ADOPTION_GROUP ||
		   (list_member_oid(suitable, role) && rp_monotonic_us() - suitable_since_us < REMEMBER_US);
}

/* Add a role to a decision, or raise an ERROR. Returns whether the role is brought. */
static bool
need_decide(const Need *need, Decision *decision)
{
	bool is_brought = need->answers == NIL;
	ListCell *cell;

	if (rp_role_adoption(need->role) == RP_ADOPTION_GROUP)
	{
		unrelated_check(need);
		return false;
	}
	if (!rp_replicate_roles || !rp_role_can_be_adopted(need->role) || is_shared_superuser(need) ||
		(is_of_group(need) && !need->is_altered))
	{
		suitable_check(need, false);
		suitable_remember(need);
		return false;
	}
	unrelated_check(need);
	suitable_check(need, true);
	foreach(cell, need->answers)
		is_brought |= !says(lfirst(cell), RP_ROLE_ADOPTED);
	if (is_brought)
		decision->brought = lappend_oid(decision->brought, need->role);
	else
		decision->confirmed = lappend_oid(decision->confirmed, need->role);
	return is_brought;
}

/*
 * Return whether all members have a superuser of this name, and not all have adopted it. Such a
 * role has all rights already, so it does not matter whether it is the same one.
 */
static bool
is_shared_superuser(const Need *need)
{
	bool is_own = false;
	ListCell *cell;

	foreach(cell, need->answers)
	{
		if (!says(lfirst(cell), RP_ROLE_APPLIES))
			continue;
		if (!says(lfirst(cell), RP_ROLE_SUPERUSER))
			return false;
		is_own |= !says(lfirst(cell), RP_ROLE_ADOPTED) || !rp_role_is_adopted(need->role);
	}
	return is_own && superuser_arg(need->role);
}

/*
 * Return whether the group has a role of this name, and this server had its own before it joined.
 * The join has given it the objects and privileges of the group's role.
 */
static bool
is_of_group(const Need *need)
{
	ListCell *cell;

	foreach(cell, need->answers)
	{
		if (says(lfirst(cell), RP_ROLE_ADOPTED))
			return !rp_role_is_adopted(need->role);
	}
	return false;
}

/* ERROR if a member has a role of this name, unless both nodes have adopted it. */
static void
unrelated_check(const Need *need)
{
	ListCell *cell;

	foreach(cell, need->answers)
	{
		const RpRoleAnswer *answer = lfirst(cell);

		if (!says(answer, RP_ROLE_REPLICATES) || !says(answer, RP_ROLE_EXISTS) ||
			(says(answer, RP_ROLE_ADOPTED) && rp_role_is_adopted(need->role)))
			continue;
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("node \"%s\" has an unrelated role \"%s\"", answer->member_name, need->name),
				errhint("Rename one of the two roles. If they are the same role, adopt it on both "
						"nodes. Here, run: %s There, run: ALTER ROLE %s IN DATABASE %s "
						"SET " RP_ADOPTED_SETTING " = on;",
						rp_role_adoption_command(need->name), quote_identifier(need->name),
						quote_identifier(answer->database)));
	}
}

/* ERROR if a member would change a role that a second group on its server has, too. */
static void
sharing_check(const Need *need)
{
	ListCell *cell;

	foreach(cell, need->answers)
	{
		const RpRoleAnswer *answer = lfirst(cell);

		if (says(answer, RP_ROLE_REPLICATES) && says(answer, RP_ROLE_SHARED))
			rp_shared_role_refuse(need->name, answer->member_name);
	}
}

/*
 * Return whether a member would refuse a command for the privilege level of its role, or lack
 * rights.
 */
static bool
has_other_privileges(const Need *need, const RpRoleAnswer *answer)
{
	return (need->is_delegated && answer->privilege_level > rp_privilege_level(need->role)) ||
		   (need->is_author && superuser_arg(need->role) && !says(answer, RP_ROLE_SUPERUSER));
}

/* ERROR if a member that does not get a role has no suitable one. */
static void
suitable_check(const Need *need, bool is_brought)
{
	ListCell *cell;

	foreach(cell, need->answers)
	{
		const RpRoleAnswer *answer = lfirst(cell);
		bool gets_it =
			is_brought || (need->role == BOOTSTRAP_SUPERUSERID && !says(answer, RP_ROLE_EXISTS));

		if (!says(answer, RP_ROLE_APPLIES) || (gets_it && says(answer, RP_ROLE_REPLICATES)))
			continue;
		if (!says(answer, RP_ROLE_EXISTS))
			missing_refuse(need->name, answer);
		if (has_other_privileges(need, answer))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("role \"%s\" has other powers on node \"%s\"", need->name,
						   answer->member_name),
					errdetail(
						"It is a superuser, or can become one, on only one of the two nodes."),
					errhint("Give both roles the same attributes and memberships, or use another "
							"role."));
	}
}

/* Spare the further commands of a migration the question, if the role is fit for any use. */
static void
suitable_remember(const Need *need)
{
	Need any = {need->role, need->name, true, true};
	MemoryContext old;
	ListCell *cell;

	foreach(cell, need->answers)
	{
		if (has_other_privileges(&any, lfirst(cell)))
			return;
	}
	if (need->answers == NIL)
		return;
	if (rp_monotonic_us() - suitable_since_us >= REMEMBER_US)
	{
		list_free(suitable);
		suitable = NIL;
		suitable_since_us = rp_monotonic_us();
	}
	old = MemoryContextSwitchTo(TopMemoryContext);
	suitable = lappend_oid(suitable, need->role);
	MemoryContextSwitchTo(old);
}

/* Return the roles that are granted to a role, unless they must stay on this server. */
static List *
parents_of(Oid role)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg arg = rp_arg_oid(role);
	RpCatalog catalog;
	List *parents;
	ListCell *cell;

	rp_catalog_open(&catalog);
	parents = rp_column_oids(rp_catalog_run("SELECT roleid FROM pg_auth_members WHERE member = $1",
											SPI_OK_SELECT, &arg, 1),
							 caller);
	rp_catalog_close(&catalog);
	foreach(cell, parents)
	{
		if (!rp_role_can_be_adopted(lfirst_oid(cell)) && !superuser_arg(lfirst_oid(cell)))
			parents = foreach_delete_current(parents, cell);
	}
	return parents;
}

/* Send the attributes, passwords, memberships and settings of roles that were just adopted. */
static void
definitions_send(RpNode *node, const List *roles)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg arg = rp_arg_int4(RP_MAX_VERIFIER_LENGTH);
	List *texts = NIL;
	List *verifiers = NIL;
	ListCell *command;
	ListCell *verifier;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT command, verifier FROM replp2p._role_commands('{}', $1)",
					   SPI_OK_SELECT, &arg, 1);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		texts = lappend(texts, TextDatumGetCString(rp_column(i, 1)));
		verifiers = lappend(verifiers, TextDatumGetCString(rp_column(i, 2)));
	}
	rp_catalog_close(&catalog);
	forboth(command, texts, verifier, verifiers)
	{
		if (is_definition(rp_command_parse(lfirst(command))->stmt, roles))
			definition_send(node, lfirst(command), lfirst(verifier));
	}
}

/* Return whether a command of a join concerns one of some roles, and other nodes accept it. */
static bool
is_definition(Node *statement, const List *roles)
{
	List *altered = rp_roles_existing(rp_command_roles(statement), InvalidOid);

	rp_roles_localize(statement);
	return list_length(list_difference_oid(altered, roles)) < list_length(altered) &&
		   !rp_roles_name_foreign(statement);
}

static void
definition_send(RpNode *node, const char *text, const char *verifier)
{
	RpOutgoing command = {.node = node,
						  .statement = rp_command_parse(text)->stmt,
						  .kind = RP_COMMAND_ORDERED,
						  .verifier = verifier,
						  .before = GetCurrentCommandId(false),
						  .touched = {.memory = CurrentMemoryContext, .index = ""},
						  .role = BOOTSTRAP_SUPERUSERID,
						  .privilege_level = RP_PRIVILEGE_SUPERUSER,
						  .brings_role = true,
						  .settings = rp_texts_array(NIL)};

	rp_outgoing_insert(&command, text, false);
}

void
rp_new_role_check(const RpOutgoing *command, bool on_request)
{
	const char *name = rp_command_new_role_name(command->statement);
	List *answers = command->namesakes;
	ListCell *cell;

	if (name != NULL && answers == NIL)
	{
		RpRoleLinks *links = rp_role_links_make(command->node);

		answers = rp_members_ask_role(links, name);
		rp_role_links_close(links);
	}
	foreach(cell, answers)
	{
		const RpRoleAnswer *answer = lfirst(cell);
		bool runs_it = on_request || says(answer, RP_ROLE_REPLICATES);

		if (!says(answer, RP_ROLE_APPLIES))
			continue;
		if (!runs_it && !says(answer, RP_ROLE_EXISTS))
			missing_refuse(name, answer);
		/* it may not have applied the DROP ROLE of an adopted one yet */
		if (runs_it && says(answer, RP_ROLE_EXISTS) && !says(answer, RP_ROLE_ADOPTED))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("node \"%s\" has an unrelated role \"%s\"", answer->member_name, name),
					errhint("Choose another name, or rename the role there. If it is the role that "
							"you want, use it in a command on that node, such as GRANT. All nodes "
							"then get it."));
	}
}

static void
missing_refuse(const char *name, const RpRoleAnswer *answer)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("role \"%s\" does not exist on node \"%s\"", name, answer->member_name),
			rp_replicate_roles && says(answer, RP_ROLE_REPLICATES)
				? errdetail("This role belongs to one server, and is not replicated.")
				: errdetail("Setting replp2p.replicate_roles is \"off\" here or there."),
			errhint("Create the role on that node first, with replp2p.replicate_roles set to "
					"\"off\". Then run the command again."));
}
