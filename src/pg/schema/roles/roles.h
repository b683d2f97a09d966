/*
 * roles.h
 *	  Commands about roles, and about the owner, privileges and settings of the database.
 */
#ifndef RP_SCHEMA_ROLES_ROLES_H
#define RP_SCHEMA_ROLES_ROLES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "schema/touched.h"

/*
 * Record in *touched whether a client's command about roles or the database is replicated, and
 * which roles it touches. Call this before the command runs. Raises an ERROR if the command names
 * both replicated and local roles. If on_request is true, the command is sent whichever roles it
 * names.
 */
void rp_roles_touch(RpTouched *touched, Node *statement, bool on_request);

/* Return whether replp2p.replicate_roles keeps this node from sending or applying a command. */
bool rp_roles_are_switched_off(const Node *statement);

/* Return whether a command names a database, and changes what is equal on all nodes of a group. */
bool rp_roles_concern_database(Node *statement, Oid database);

/* Return whether REASSIGN OWNED changes the owner of a database, or DROP OWNED its privileges. */
bool rp_roles_owned_include(Node *statement, Oid database);

/* Return whether a client's command is for another database, or for a role of this server only. */
bool rp_roles_are_local(Node *statement);

/* Return whether rp_roles_guard() would refuse a command for one of the roles that it alters. */
bool rp_roles_name_foreign(Node *statement);

/* Return whether the command is about roles, and affects all databases of the server. */
bool rp_roles_concern_server(Node *statement);

/* In a command of another node, replace the name of the origin's database by the local name. */
void rp_roles_localize(Node *statement);

/*
 * Raise an ERROR if a command of another node would alter a role that is not adopted. A role is
 * adopted if it belongs to the group (membership/adopted_roles.c). Call this before the command
 * runs, as the command's role.
 */
void rp_roles_guard(Node *statement);

/*
 * Finish a replicated command about roles or the database. Marks a newly created role as belonging
 * to the group (membership/adopted_roles.c). Grants CONNECT again if the roles of peers have lost
 * it. Call this after the command, on every node.
 */
void rp_roles_follow(Node *statement);

#endif /* RP_SCHEMA_ROLES_ROLES_H */
