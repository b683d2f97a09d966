/*
 * group_settings.c
 *	  Remembers which settings the command config has changed for a group.
 *
 * A node that joins later must get these settings, but not what the user has stored for one server
 * alone, such as its archive_command. So each server has their names in postgresql.auto.conf, in a
 * custom setting for each group:
 *
 *	  replp2p_group.g<group id> = 'replp2p.max_lag work_mem'
 *
 * All roles can read that, so it has no values. A name stays after a reset, so that a node from an
 * older backup loses the value, too.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "group_settings.h"
#include "settings.h"

#define KEY_PREFIX "replp2p_group.g"

const char *
group_key(Session *member)
{
	return psprintf(KEY_PREFIX "%s", stored_column(member, "encode(group_id, 'hex')"));
}

const PGresult *
group_settings_read(Session *member)
{
	const char *key = group_key(member);

	return sql_rows(member,
					"SELECT noted, (SELECT setting FROM pg_file_settings WHERE lower(name) = noted"
					"  AND sourcefile LIKE '%/postgresql.auto.conf' ORDER BY seqno DESC LIMIT 1),"
					" $1::text FROM string_to_table($2, ' ') noted",
					ARGS(key, setting_stored(member, key)));
}

bool
group_setting_is_noted(Session *server, const char *key, const char *name)
{
	return sql_value(server, "SELECT 1 WHERE $1 = ANY (string_to_array($2, ' '))",
					 ARGS(name, setting_stored(server, key))) != NULL;
}

void
group_setting_note(Session *server, const char *key, const char *name)
{
	if (!group_setting_is_noted(server, key, name))
		custom_setting_store(server, key,
							 sql_value(server,
									   "SELECT quote_literal(concat_ws(' ', $1::text, $2::text))",
									   ARGS(setting_stored(server, key), name)));
}

void
group_settings_forget(Session *server)
{
	const PGresult *keys = sql_rows(server,
									"SELECT DISTINCT name FROM pg_file_settings"
									" WHERE name ^@ '" KEY_PREFIX "'",
									NO_ARGS);

	for (int i = 0; i < PQntuples(keys); i++)
		custom_setting_store(server, PQgetvalue(keys, i, 0), "DEFAULT");
}
