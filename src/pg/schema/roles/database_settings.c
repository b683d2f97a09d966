/*
 * database_settings.c
 *	  ALTER DATABASE ... SET and RESET.
 *
 * The settings of the database belong to the group, except for those that describe the node: our
 * own, and those that name libraries, their folders, or tablespaces.
 *
 * The origin has checked the rights of the author. Other nodes store a single setting as a
 * superuser, like a join, because privileges on settings are not replicated. RESET ALL runs as the
 * author, since it keeps what that role may not set. Neither runs code of a user.
 *
 * Workers and the sessions of peers override the settings that would disturb them
 * (node/workers/worker.c, node/names.h).
 */
#include "postgres.h"

#include "catalog/pg_db_role_setting.h"
#include "commands/dbcommands.h"
#include "commands/user.h"
#include "common/string.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/formatting.h"
#include "utils/guc.h"

#include "node/shmem.h"
#include "node/subjects/schema_state.h"
#include "query/catalog.h"
#include "rights/command_role.h"
#include "schema/command.h"
#include "schema/roles/database_settings.h"
#include "schema/stored_settings.h"
#include "support/texts.h"

PG_FUNCTION_INFO_V1(rp_describes_node);

static RpNode *changed = NULL; /* this transaction has changed the settings of its database */

bool
rp_setting_describes_node(const char *name)
{
	static const char *const endings[] = {"_libraries", "_library_path", "_control_path",
										  "_tablespace", "_tablespaces"};
	const char *lower = name != NULL ? asc_tolower(name, strlen(name)) : "";

	for (size_t i = 0; i < lengthof(endings) && strchr(lower, '.') == NULL; i++)
	{
		if (pg_str_endswith(lower, endings[i]))
			return true;
	}
	return strncmp(lower, "replp2p.", strlen("replp2p.")) == 0;
}

/* SQL: _describes_node(setting text) -> boolean. */
Datum
rp_describes_node(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(rp_setting_describes_node(text_to_cstring(PG_GETARG_TEXT_PP(0))));
}

/* Callback of rp_role_unrestricted(), which the setting "role" needs: see role_setting.c. */
static void
setting_store(void *statement)
{
	if (IsA(statement, AlterRoleSetStmt))
		(void) AlterRoleSet(statement);
	else
		(void) AlterDatabaseSet(statement);
	CommandCounterIncrement();
}

/* Run RESET ALL, and store the settings again that describe this node. */
static void
all_reset(Node *statement)
{
	List *own = rp_texts_split(
		rp_catalog_text("SELECT ARRAY(SELECT pair FROM replp2p._role_settings() WHERE setrole = 0"
						" AND replp2p._describes_node(split_part(pair, '=', 1)))::text",
						NULL, 0));
	RpCatalog catalog;
	ListCell *cell;

	rp_role_unrestricted(setting_store, statement);
	rp_catalog_open(&catalog);
	foreach(cell, own)
	{
		const char *pair = lfirst(cell);
		VariableSetStmt *setting = makeNode(VariableSetStmt);

		setting->name = pnstrdup(pair, strcspn(pair, "="));
		rp_stored_value_put(setting, pair + strlen(setting->name) + 1);
		AlterSetting(MyDatabaseId, InvalidOid, setting);
		CommandCounterIncrement();
	}
	rp_catalog_close(&catalog);
}

bool
rp_database_setting_run(Node *statement)
{
	const VariableSetStmt *setting = rp_command_database_setting(statement);
	RpCatalog catalog;

	if (setting == NULL)
		return false;
	if (setting->kind == VAR_RESET_ALL)
		all_reset(statement);
	else
	{
		rp_catalog_open(&catalog);
		rp_role_unrestricted(setting_store, statement);
		rp_catalog_close(&catalog);
	}
	return true;
}

void
rp_database_settings_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
							void *arg)
{
	if (access == OAT_POST_ALTER && class_id == DbRoleSettingRelationId &&
		object_id == MyDatabaseId && !OidIsValid(((ObjectAccessPostAlter *) arg)->auxiliary_id))
		changed = rp_node_current();
}

void
rp_database_settings_xact_event(XactEvent event)
{
	if (event == XACT_EVENT_COMMIT && changed != NULL)
		changed->schema->has_new_settings = true;
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		changed = NULL;
}
