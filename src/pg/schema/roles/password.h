/*
 * password.h
 *	  Keeps the password of a role out of the command that is sent to other nodes.
 */
#ifndef RP_SCHEMA_ROLES_PASSWORD_H
#define RP_SCHEMA_ROLES_PASSWORD_H

#include "postgres.h"

#include "nodes/nodes.h"

/* PostgreSQL 18 accepts no longer verifier, in bytes. */
#define RP_MAX_VERIFIER_LENGTH 512

/*
 * Remove the password from a statement and its text *text, and return its SCRAM verifier. Returns
 * "" if the command sets no password. Call this after the command has run here. location is the
 * offset of *text in the string that was parsed. Raises an ERROR if the password is an MD5 hash.
 */
const char *rp_password_take(Node *statement, char **text, int location);

/*
 * Set the password of a parsed command to a verifier that rp_password_take() returned on another
 * node. Does nothing if verifier is "". Raises an ERROR if it is not a SCRAM verifier.
 */
void rp_password_put(Node *statement, const char *verifier);

/* Return whether a command sets the password of the superuser that initdb has created. */
bool rp_password_is_set_for_first_superuser(Node *statement);
/* Return whether a command does that, and nothing else. */
bool rp_password_is_of_first_superuser(Node *statement);

#endif /* RP_SCHEMA_ROLES_PASSWORD_H */
