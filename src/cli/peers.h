/*
 * peers.h
 *	  What nodes need to connect to one another: a dsn, a role, a password, and pg_hba.conf.
 */
#ifndef CLI_PEERS_H
#define CLI_PEERS_H

#include "session.h"

#define PEER_ROLE "replp2p_peer"
/* Tells uninstall that the program has created a role. */
#define PEER_ROLE_COMMENT "created by replp2p for its peers"
/*
 * Tells feed and uninstall that the program has created the role of a partner. The program does so
 * on one member only. A setting of the role reaches the other members, and a comment would not.
 */
#define PARTNER_ROLE_MARK "created by replp2p for a partner"
/* Tests a row of pg_roles for that mark. */
#define PARTNER_ROLE_SQL "('application_name=" PARTNER_ROLE_MARK "' = ANY (rolconfig)) IS TRUE"
/* Lets a server connect by the dsn $1. Returns detail and hint if that fails. */
#define PEER_DSN_FAULT_SQL \
	"SELECT detail, hint FROM replp2p.preflight($1)" \
	" WHERE check_name = 'dsn' AND status = 'CRITICAL' AND detail LIKE 'the dsn %'"

/* Return the dsn by which peers reach a database, as this role unless --peer-dsn names another. */
char *peer_dsn_choose(Session *node, const char *role);
/* Return a dsn with the keywords of --peer-dsn and --hubs in place of its own. */
char *peer_dsn_override(const char *dsn);
/* Return a random password. */
const char *peer_password_make(Session *node);
/* In a transaction, run "COMMAND role LOGIN PASSWORD ..." unlogged. password may be NULL. */
void peer_role_command(Session *node, const char *command, const char *role, const char *password);
/* Let a role connect to the database, unless all roles may. */
void connect_grant(Session *node, const char *role);
/* If a fault of a dsn is a refusal by pg_hba.conf, return the line that it lacks; or else NULL. */
const char *refusal_line(Session *any, const char *fault, const char *dsn);
/* Create the role of a dsn, if it is missing. via is a member; NULL for the first node. */
void peer_role_prepare(Session *node, Session *via, const char *dsn);
/* Print what the user must edit before a restart, so that no second round is needed. */
void access_print(Session *node, const char *dsn);
/*
 * Try the connections between a new node and the members. Exits with the lines that pg_hba.conf
 * lacks, or if the node cannot reach itself or via for another reason.
 */
void links_require(Session *node, Session *via, const char *dsn);

#endif /* CLI_PEERS_H */
