/*
 * role_setting.h
 *	  Commands of other nodes that store a value for the setting "role".
 */
#ifndef RP_SCHEMA_ROLE_SETTING_H
#define RP_SCHEMA_ROLE_SETTING_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * If CREATE FUNCTION has SET role, remove all its SET clauses, and return the ALTER FUNCTION that
 * must follow it. Otherwise return NULL.
 */
Node *rp_role_setting_split(Node *statement);
/*
 * Run ALTER ROLE or ALTER FUNCTION if it has SET role, as the current user. Return whether the
 * command was run.
 */
bool rp_role_setting_run(Node *statement);

#endif /* RP_SCHEMA_ROLE_SETTING_H */
