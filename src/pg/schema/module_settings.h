/*
 * module_settings.h
 *	  Commands of other nodes that store a value for a setting of a module.
 */
#ifndef RP_SCHEMA_MODULE_SETTINGS_H
#define RP_SCHEMA_MODULE_SETTINGS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Load the modules whose settings the statement stores for a role or a function. */
void rp_module_settings_load(Node *statement);

#endif /* RP_SCHEMA_MODULE_SETTINGS_H */
