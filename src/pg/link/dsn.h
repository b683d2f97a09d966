/*
 * dsn.h
 *	  Checks over an ordinary connection where a connection string leads, before anything is
 *	  changed.
 */
#ifndef RP_DSN_H
#define RP_DSN_H

#include "postgres.h"

#include "libpq-fe.h"

#include "link/dsn_text.h"

/* The result of checking a connection string, and what was learned about its server. */
typedef struct RpDsnProbe
{
	RpDsnFault fault;
	char detail[RP_DSN_DETAIL_SIZE]; /* message of libpq or the server; may be empty */
	/* The next field is valid if `fault` is RP_DSN_FINE, or at least RP_DSN_STANDBY. */
	int server_version; /* as PG_VERSION_NUM */
	/* The next field is valid if `fault` is RP_DSN_FINE, or at least RP_DSN_NO_EXECUTE. */
	bool here; /* the dsn leads to this database of this server */
} RpDsnProbe;

/* Check the text of a dsn without connecting, and store the result in *probe. */
void rp_dsn_inspect(const char *dsn, RpDsnProbe *probe);
/*
 * Check the text of a dsn, connect with it, and query the server. Store the result in *probe. This
 * can be interrupted, and each step takes at most replp2p.connect_timeout.
 */
void rp_dsn_probe(const char *dsn, RpDsnProbe *probe);
/*
 * Check whether this database can join through the node that rp_dsn_probe() has examined. Set
 * probe->fault to RP_DSN_NEWER if that node's server has a newer major version. This server's
 * pg_dump cannot read a newer server, and this server may not understand its schema.
 */
void rp_dsn_judge_sponsor(RpDsnProbe *probe);
/*
 * Raise an ERROR if probe->fault is not RP_DSN_FINE. `role` names the dsn at the start of the
 * message, such as "the sponsor's dsn".
 */
void rp_dsn_require(const char *role, const RpDsnProbe *probe);
/* Check the dsn by which peers will reach this node; raise an ERROR unless it leads here. */
void rp_dsn_require_own(const char *dsn);

/*
 * Open a plain libpq connection, for a few SQL queries. On failure, return NULL and set *error to a
 * palloc'd message. The caller calls rp_dsn_disconnect() in PG_FINALLY. An interrupt while
 * connecting closes the connection automatically.
 */
PGconn *rp_dsn_connect(const char *dsn, char **error);

/* In a verbose error of libpq: ERRCODE_INVALID_PASSWORD. */
#define RP_WRONG_PASSWORD_TEXT " 28P01: "

/* Connect, and return whether that fails because the password is wrong or missing. */
bool rp_dsn_refuses_password(const char *dsn);

/* Close a connection that rp_dsn_connect() has opened. */
void rp_dsn_disconnect(PGconn *conn);
/*
 * Run a query on a connection from rp_dsn_connect(), and wait for its result. The caller calls
 * PQclear() on the result, whatever its status. Return NULL on a timeout or if the connection
 * fails.
 */
PGresult *rp_dsn_query(PGconn *conn, const char *sql);
/* Likewise for any connection, with a timeout at this monotonic time. */
PGresult *rp_dsn_query_until(PGconn *conn, const char *sql, int64 until_us);

#endif /* RP_DSN_H */
