/*
 * host_names.h
 *	  Connection parameters from a dsn, with all host names looked up. PQconnectStart looks names up
 *	  with a blocking call, so one dead name server would stop the whole event loop.
 */
#ifndef RP_RESOLVE_H
#define RP_RESOLVE_H

#include "postgres.h"

/* The most addresses of one host that are tried. */
#define RP_MAX_ADDRESSES 16

typedef struct RpResolve RpResolve;

typedef enum RpResolveStatus
{
	RP_RESOLVE_PENDING = 0, /* ask again after RP_RESOLVE_POLL_MS */
	RP_RESOLVE_DONE,
	RP_RESOLVE_FAILED
} RpResolveStatus;

#define RP_RESOLVE_POLL_MS 20

/*
 * Start the lookups that a dsn needs, without blocking. Returns NULL and *error (palloc'd) if the
 * dsn is not allowed (dsn_text.h).
 */
RpResolve *rp_resolve_start(const char *dsn, char **error);
/*
 * Return whether the lookups are done. On failure *error (palloc'd) says which name failed and why.
 */
RpResolveStatus rp_resolve_poll(RpResolve *resolve, char **error);
/*
 * Return parameters for PQconnectStartParams: NULL-terminated arrays, palloc'd, whose values may
 * point into resolve. They are those of the dsn, with the addresses of its hosts, and everything
 * else that libpq would otherwise take from this server's environment. turn rotates the addresses,
 * so that one which never answers does not hide the others forever.
 */
void rp_resolve_parameters(RpResolve *resolve, int turn, const char *application_name,
						   const char ***keywords, const char ***values);
/* Free resolve. May be called at any time; a running lookup ends in the background. */
void rp_resolve_free(RpResolve *resolve);

#endif /* RP_RESOLVE_H */
