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
 * Before such a command of a client: note whether it is replicated, and which roles it touches.
 * ERROR if it is only in part. on_request: it is sent in any case.
 */
void rp_roles_touch(RpTouched *touched, Node *statement, bool on_request);
/* Return whether it is such a command, and has its effect in all databases of the server. */
bool rp_roles_concern_server(Node *statement);
/* Let such a command of another node name this database, whatever its name is there. */
void rp_roles_localize(Node *statement);
/*
 * Before a command of another node, as its role: ERROR if it would alter a role that is not
 * adopted.
 */
void rp_roles_guard(Node *statement);
/* After a replicated command, on any node: adopt the role that it has created, and let peers in. */
void rp_roles_follow(Node *statement);

#endif /* RP_SCHEMA_ROLES_H */
