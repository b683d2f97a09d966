/*
 * password.h
 *	  Keeps the password of a role out of the command that is sent to other nodes.
 */
#ifndef RP_SCHEMA_PASSWORD_H
#define RP_SCHEMA_PASSWORD_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * After a command has run here: if it sets a password, remove the password from *text, and return
 * its SCRAM verifier; otherwise "". location: where the text began in the string that was parsed.
 * ERROR if the password is an MD5 hash.
 */
const char *rp_password_take(Node *statement, char **text, int location);
/*
 * Put a verifier from rp_password_take() into the parsed command. ERROR if it is not a SCRAM
 * verifier.
 */
void rp_password_put(Node *statement, const char *verifier);

#endif /* RP_SCHEMA_PASSWORD_H */
