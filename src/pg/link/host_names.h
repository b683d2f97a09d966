/*
 * host_names.h
 *	  Connection parameters from a dsn, with all host names looked up. PQconnectStart looks names up
 *	  with a blocking call, so one dead name server would stop the whole event loop.
 */
#ifndef RP_RESOLVE_H
#define RP_RESOLVE_H

#include "postgres.h"

#include "utils/guc.h"

/* The most addresses of one host that are tried. */
#define RP_MAX_ADDRESSES 16

/* A parsed dsn, and the lookups of its host names, which run in the background. */
typedef struct RpResolve RpResolve;

typedef enum RpResolveStatus
{
	RP_RESOLVE_PENDING = 0, /* ask again after RP_RESOLVE_POLL_MS */
	RP_RESOLVE_DONE,
	RP_RESOLVE_FAILED
} RpResolveStatus;

#define RP_RESOLVE_POLL_MS 20

/*
 * Start to look up the host names in a dsn, without blocking. If the dsn is not allowed
 * (dsn_text.h), return NULL and set *error to a palloc'd message.
 */
RpResolve *rp_resolve_start(const char *dsn, char **error);
/*
 * Return whether the lookups of the host names are pending, done or have failed. On failure, set
 * *error to a palloc'd message that says which name failed and why.
 */
RpResolveStatus rp_resolve_poll(RpResolve *resolve, char **error);
/*
 * Set *keywords and *values to the arguments for PQconnectStartParams(). Both arrays are palloc'd
 * and end with NULL. The values may point into `resolve`.
 *
 * The arrays have the parameters of the dsn and the addresses of its hosts. They also have the
 * parameters that libpq would otherwise take from this server's environment. `start` selects the
 * address to try first, so that a dead address does not hide the others forever.
 */
void rp_resolve_parameters(RpResolve *resolve, int start, const char *application_name,
						   const char ***keywords, const char ***values);
/* Free resolve. May be called at any time; a running lookup ends in the background. */
void rp_resolve_free(RpResolve *resolve);

#endif /* RP_RESOLVE_H */
