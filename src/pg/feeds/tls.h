/*
 * tls.h
 *	  Whether the connection with a partner needs TLS, and whether it has it.
 */
#ifndef RP_FEEDS_TLS_H
#define RP_FEEDS_TLS_H

#include "postgres.h"

#include "libpq-fe.h"

/*
 * Return the dsn that add_partner() stores for a valid one. `former` is the partner's present dsn,
 * or NULL. ERROR if the dsn would fall back to clear text.
 */
const char *rp_tls_dsn_to_store(const char *dsn, const char *former);
/* Return the dsn by which to connect for a stored one. */
const char *rp_tls_dsn_to_use(const char *stored);
/* Return the application_name of a connection by this dsn. */
const char *rp_tls_application_name(const char *dsn);
/* Return a text with the remedies if libpq's error says that a server lacks TLS; else `error`. */
const char *rp_tls_error_explain(const char *error);

/* Return whether rows cross in clear text, although no dsn has asked for that. */
bool rp_tls_is_missed(PGconn *conn);
/* The same for this session, which is that of a partner. */
bool rp_tls_is_missed_by_client(void);

#endif /* RP_FEEDS_TLS_H */
