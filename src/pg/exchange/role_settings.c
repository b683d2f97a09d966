/*
 * role_settings.c
 *	  Keeps per-role and per-database settings from affecting the sessions of peers.
 *
 * Every role can store settings for itself, and the owner of a database for all its sessions. Many
 * would break the session of a peer, some even before its first statement: statement_timeout, role,
 * or local_preload_libraries.
 *
 * The server applies them after the authentication, unless a setting has a source of higher
 * priority. So the hook raises the priority of all settings that users may change. The first
 * message restores the priorities, since the session must follow a reload of the configuration.
 *
 * The server still checks each stored value. For default_text_search_config, that ends the login if
 * the role may not use the schema. So that setting is also closed to stored values meanwhile.
 *
 * A client can pretend to be a peer. That gives it nothing: it may change all these settings
 * anyway.
 */
#include "postgres.h"

#include "link/libpq_server.h" /* before PostgreSQL's auth.h */

#include "libpq/auth.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/guc_tables.h"
#include "utils/memutils.h"

#include "exchange/role_settings.h"
#include "membership/adopted_roles.h"
#include "node/local_node.h"
#include "support/compat.h"
#include "support/settings.h"

/* A setting whose priority was raised. */
typedef struct Held
{
	struct config_generic *setting;
	GucSource source;
	GucSource reset_source;
} Held;

static Held *held = NULL; /* in TopMemoryContext */
static int nheld = 0;

/* Return whether a client says that it is a node. */
static bool
is_peer(const Port *port)
{
	const char *name = port->application_name;
	size_t length = strlen(RP_SCHEMA);

	return name != NULL && strncmp(name, RP_SCHEMA, length) == 0 &&
		   (name[length] == '\0' || name[length] == ' ');
}

void
rp_role_settings_hold(Port *port, int status)
{
	struct config_generic **all;
	int n;

	if (status != STATUS_OK || !is_peer(port))
		return;
	all = rp_settings_list(&n);
	held = MemoryContextAlloc(TopMemoryContext, sizeof(Held) * n);
	for (int i = 0; i < n; i++)
	{
		struct config_generic *setting = all[i];

		/* a library that is loaded later would free a placeholder */
		if (setting->context != PGC_USERSET || setting->source >= PGC_S_CLIENT ||
			(setting->flags & GUC_CUSTOM_PLACEHOLDER) != 0)
			continue;
		held[nheld++] = (Held) {setting, setting->source, setting->reset_source};
		setting->source = setting->reset_source = PGC_S_CLIENT;
		if (strcmp(setting->name, "default_text_search_config") == 0)
			setting->context = PGC_BACKEND;
	}
}

void
rp_role_settings_release(void)
{
	if (nheld == 0)
		return;
	for (int i = 0; i < nheld; i++)
	{
		held[i].setting->context = PGC_USERSET;
		if (held[i].setting->source != PGC_S_CLIENT)
			continue;
		held[i].setting->source = held[i].source;
		held[i].setting->reset_source = held[i].reset_source;
	}
	nheld = 0;
	/* the server has tried that, with a lower priority */
	SetConfigOption("client_encoding", GetDatabaseEncodingName(), PGC_USERSET, PGC_S_SESSION);
}

/* Without CREATEROLE, ALTER ROLE can change nothing but the password of the current user. */
void
rp_role_settings_utility(RpUtilityCall *call)
{
	const AlterRoleStmt *alter = (AlterRoleStmt *) call->planned->utilityStmt;

	if (IsA(alter, AlterRoleStmt) && !has_createrole_privilege(GetUserId()) &&
		rp_local_node_exists() && rp_role_is_for_peers(GetUserId()))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied to alter the role for peers"),
				errdetail("With another password, the other nodes could not connect."),
				errhint("Run the command as a superuser."));
	rp_utility_continue(call);
}
