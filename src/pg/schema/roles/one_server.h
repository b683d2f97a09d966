/*
 * one_server.h
 *	  Warns a client of the leader of commands that change only this server.
 */
#ifndef RP_SCHEMA_ROLES_ONE_SERVER_H
#define RP_SCHEMA_ROLES_ONE_SERVER_H

#include "postgres.h"

#include "support/utility_call.h"

/* The step of all statements that can change a database. */
void rp_one_server_database_utility(RpUtilityCall *call);
/* Warn if a command alters `role`, which is not adopted. Returns whether there was a warning. */
bool rp_one_server_role_warn(Node *statement, const char *role);

#endif /* RP_SCHEMA_ROLES_ONE_SERVER_H */
