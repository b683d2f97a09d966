/*
 * password.h
 *	  Changes the password for peers on a server that has one already.
 */
#ifndef CLI_PASSWORD_H
#define CLI_PASSWORD_H

#include "session.h"

/* Return the password for a role in the password file of a server, or NULL. */
const char *password_file_read(Session *server, const char *role);
/* Store a password in the password file of a server, in place of any other for this role. */
void password_file_write(Session *server, const char *role, const char *password);
/* Give the role a password, on this server alone. */
void password_role_alter(Session *server, const char *role, const char *password);

typedef enum Login
{
	LOGIN_WORKS,
	LOGIN_REFUSED, /* the password is wrong or missing */
	LOGIN_UNKNOWN  /* something else is in the way */
} Login;

/* Let a server connect by a dsn. */
Login password_try(Session *server, const char *dsn);
/*
 * Give a node that comes back the password in the file of `source`, which can be the node itself.
 * dsn is that of the node.
 */
void password_renew(Session *node, Session *source, const char *dsn);
/* Likewise for a copy of a member. Exits if another group may need the password that it has. */
void password_adopt(Session *copy, Session *via, const char *dsn);
/* Give a node the passwords with which the group of `source` connects to its partners. */
void partner_passwords_copy(Session *node, Session *source);

#endif /* CLI_PASSWORD_H */
