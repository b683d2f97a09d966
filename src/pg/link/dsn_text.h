/*
 * dsn_text.h
 *	  Which connection strings a node accepts.
 */
#ifndef RP_DSN_TEXT_H
#define RP_DSN_TEXT_H

#include "postgres.h"

#include "libpq-fe.h"

/* The most hosts that one dsn may name. */
#define RP_MAX_HOSTS 8
/* The most hubs that the dsn of a spoke may name. */
#define RP_MAX_HUBS 4

#define RP_DSN_DETAIL_SIZE 512

/* What is wrong with a dsn. The table `faults` in dsn_text.c has a line for each. */
typedef enum RpDsnFault
{
	RP_DSN_FINE = 0,
	RP_DSN_MALFORMED,
	RP_DSN_TOO_LONG,
	RP_DSN_HAS_PASSWORD,
	RP_DSN_KEYWORD,    /* has a keyword that is not allowed */
	RP_DSN_NO_HOST,    /* names a Unix socket, or no host */
	RP_DSN_INCOMPLETE, /* lacks the database or the role */
	RP_DSN_UNREACHABLE,
	RP_DSN_SUPERUSER,
	RP_DSN_POOLER,
	RP_DSN_STANDBY,
	RP_DSN_NO_EXTENSION,
	RP_DSN_NO_EXECUTE,
	RP_DSN_TOO_OLD,   /* no common protocol version: update replp2p there */
	RP_DSN_TOO_NEW,   /* no common protocol version: update replp2p here */
	RP_DSN_ELSEWHERE, /* should lead to this database, but does not */
	RP_DSN_ONESELF,   /* should lead to another database, but does not */
	RP_DSN_NEWER,     /* leads to a server that this one cannot copy from */
	RP_DSN_FAULTS
} RpDsnFault;

/*
 * Check that the text of a dsn is allowed, and parse it into *options. The caller frees *options
 * with PQconninfoFree(). If the result is not RP_DSN_FINE, *options is NULL, and `detail` may have
 * an explanation. `detail` never quotes a value from the dsn.
 */
RpDsnFault rp_dsn_parse(const char *dsn, PQconninfoOption **options,
						char detail[RP_DSN_DETAIL_SIZE]);
/*
 * Check that the text of a dsn is allowed, and return RP_DSN_FINE or the fault. `detail` is set as
 * by rp_dsn_parse().
 */
RpDsnFault rp_dsn_check(const char *dsn, char detail[RP_DSN_DETAIL_SIZE]);
/* Return the value of an option, or NULL if it is absent or empty. */
const char *rp_dsn_option(const PQconninfoOption *options, const char *keyword);

/* Return whether an open connection is logged in as a superuser of the remote server. */
bool rp_dsn_is_superuser(const PGconn *conn);

/*
 * Return the message text, the hint or the SQLSTATE for a fault of a dsn. The text completes a
 * sentence that begins with "the dsn".
 */
const char *rp_dsn_fault_text(RpDsnFault fault);
const char *rp_dsn_fault_hint(RpDsnFault fault);
int rp_dsn_fault_errcode(RpDsnFault fault);

#define RP_BACKEND_PID_SQL "SELECT pg_catalog.pg_backend_pid()"
/* Return whether a connection leads through a pooler, given its result of RP_BACKEND_PID_SQL. */
bool rp_dsn_is_pooled(const PGconn *conn, const PGresult *result);

#endif /* RP_DSN_TEXT_H */
