/*
 * role_setting.h
 *	  Commands of other nodes that store a value for the setting "role".
 */
#ifndef RP_SCHEMA_ROLES_ROLE_SETTING_H
#define RP_SCHEMA_ROLES_ROLE_SETTING_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Split a CREATE FUNCTION that has the clause SET role into two commands. Removes all SET clauses
 * from the statement, and returns an ALTER FUNCTION with these clauses, which must run afterwards.
 * Returns NULL for any other statement.
 */
Node *rp_role_setting_split(Node *statement);

/*
 * If the statement is an ALTER ROLE or ALTER FUNCTION with SET role, run it and return true. It
 * runs as the current user, but outside the restricted context, in which it would fail. For any
 * other statement, do nothing and return false.
 */
bool rp_role_setting_run(Node *statement);

#endif /* RP_SCHEMA_ROLES_ROLE_SETTING_H */
