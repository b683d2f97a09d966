/*
 * module_settings.h
 *	  Commands of other nodes that store a value for a setting of a module.
 */
#ifndef RP_SCHEMA_MODULE_SETTINGS_H
#define RP_SCHEMA_MODULE_SETTINGS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Load the modules whose settings a statement of an ordinary role stores or resets. */
void rp_module_settings_load(Node *statement, Oid author);
/* Do that only for ALTER ROLE ... RESET ALL. */
void rp_module_settings_load_stored(const Node *statement, Oid author);

#endif /* RP_SCHEMA_MODULE_SETTINGS_H */
