/*
 * roles.h
 *	  Commands about roles, and about the owner and the privileges of the database.
 */
#ifndef RP_SCHEMA_ROLES_H
#define RP_SCHEMA_ROLES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "schema/touched.h"

/*
 * Before a client's command about roles or the database: note whether it is replicated, and which
 * roles it touches. ERROR if it names both replicated and local roles. on_request: the command is
 * sent in any case.
 */
void rp_roles_touch(RpTouched *touched, Node *statement, bool on_request);
/* Return whether the command is about roles, and affects all databases of the server. */
bool rp_roles_concern_server(Node *statement);
/* In a command of another node, replace the name of the origin's database by the local name. */
void rp_roles_localize(Node *statement);
/*
 * Before a command of another node, as its role: ERROR if it would alter a role that is not
 * adopted.
 */
void rp_roles_guard(Node *statement);
/*
 * After a replicated command, on any node: adopt the role that it has created, and keep the right
 * of peers to connect.
 */
void rp_roles_follow(Node *statement);

#endif /* RP_SCHEMA_ROLES_H */
