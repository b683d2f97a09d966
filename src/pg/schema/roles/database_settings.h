/*
 * database_settings.h
 *	  ALTER DATABASE ... SET and RESET.
 */
#ifndef RP_SCHEMA_ROLES_DATABASE_SETTINGS_H
#define RP_SCHEMA_ROLES_DATABASE_SETTINGS_H

#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"
#include "nodes/nodes.h"

/* Return whether a setting stays on its node. name is NULL for RESET ALL. */
bool rp_setting_describes_node(const char *name);

/* If a command of another node changes the settings of a database, run it and return true. */
bool rp_database_setting_run(Node *statement);

/* These two tell the apply worker when the settings of its database have changed. */
void rp_database_settings_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
								 void *arg);
void rp_database_settings_xact_event(XactEvent event);

#endif /* RP_SCHEMA_ROLES_DATABASE_SETTINGS_H */
