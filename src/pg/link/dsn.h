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

typedef struct RpDsnProbe
{
	RpDsnFault fault;
	char detail[RP_DSN_DETAIL_SIZE]; /* message of libpq or the server; may be empty */
	/* known with RP_DSN_FINE, and from RP_DSN_STANDBY on */
	int server_version; /* as PG_VERSION_NUM */
	char encoding[32];
	/* known with RP_DSN_FINE, and from RP_DSN_NO_EXECUTE on */
	bool here; /* leads to this database of this server */
} RpDsnProbe;

/* Check the text only. */
void rp_dsn_inspect(const char *dsn, RpDsnProbe *probe);
/*
 * Check the text, connect, and query the server. Interruptible; each step takes at most
 * replp2p.connect_timeout.
 */
void rp_dsn_probe(const char *dsn, RpDsnProbe *probe);
/*
 * Check whether this database can join through the probed node. The fault is RP_DSN_NEWER if its
 * server has a newer major version: pg_dump of the joining server cannot read it, and the joining
 * server may not understand its schema.
 */
void rp_dsn_judge_sponsor(RpDsnProbe *probe);
/* Raise an ERROR if there is a fault. role: "dsn", "the sponsor's dsn", ... */
void rp_dsn_require(const char *role, const RpDsnProbe *probe);
/* Check the dsn by which peers will reach this node; raise an ERROR unless it leads here. */
void rp_dsn_require_own(const char *dsn);

/*
 * Open an ordinary connection for a few queries. Returns NULL on failure; *error then says why
 * (palloc'd). Callers disconnect in PG_FINALLY. An interrupt while connecting disconnects
 * automatically.
 */
PGconn *rp_dsn_connect(const char *dsn, char **error);
void rp_dsn_disconnect(PGconn *conn);
/*
 * Run a query. The caller clears the result, whatever its status. Returns NULL on a timeout or if
 * the connection fails.
 */
PGresult *rp_dsn_query(PGconn *conn, const char *sql);

#endif /* RP_DSN_H */
