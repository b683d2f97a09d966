/*
 * stored_settings.h
 *	  Settings that a command stores for a role, a database or a function.
 */
#ifndef RP_SCHEMA_STORED_SETTINGS_H
#define RP_SCHEMA_STORED_SETTINGS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Return the clauses SET and RESET of a command, as a list of VariableSetStmt *. */
List *rp_stored_settings(Node *statement);

/* Return the values that a command stores with SET ... FROM CURRENT, as a text[] in their order. */
Datum rp_stored_values(Node *statement);

/*
 * Replace each FROM CURRENT in a parse tree by its value. values is a result of rp_stored_values()
 * on another node. Raises an ERROR if a value is missing.
 */
void rp_stored_values_put(Node *statement, Datum values);

/* Let a clause SET store exactly this text, even if the setting is a list of names. */
void rp_stored_value_put(VariableSetStmt *setting, const char *value);

/*
 * Do that for a clause of replp2p._role_commands(). It has a search_path as one text, which the
 * server would take for the name of one schema.
 */
void rp_stored_value_keep_whole(VariableSetStmt *setting);

/* Raise an ERROR if a command stores a setting that the workers of other nodes could not store. */
void rp_stored_settings_check(Node *statement);

/*
 * Load the modules whose settings a statement stores or resets. An ordinary role can store a
 * setting such as pg_trgm.similarity_threshold only in a process that has loaded the module, as its
 * client had.
 */
void rp_stored_settings_load(Node *statement, Oid author);
/*
 * Do that only for RESET ALL of a role or database, which keeps the settings of modules that are
 * not loaded. The origin calls this, too, so that all nodes remove the same settings.
 */
void rp_reset_settings_load(const Node *statement, Oid author);

#endif /* RP_SCHEMA_STORED_SETTINGS_H */
