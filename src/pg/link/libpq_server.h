/*
 * libpq_server.h
 *	  Includes PostgreSQL's libpq/libpq.h, the server's side of a client's connection, without the
 *	  headers of OpenSSL and Kerberos. So these need not be installed to build the extension.
 *
 * struct Port then lacks the members for OpenSSL, which come last, so the offsets of the other
 * members do not change.
 */
#ifndef RP_LINK_LIBPQ_SERVER_H
#define RP_LINK_LIBPQ_SERVER_H

#include "postgres.h"

#undef USE_OPENSSL
#undef USE_SSL
#undef ENABLE_GSS

#include "libpq/libpq.h"

#endif /* RP_LINK_LIBPQ_SERVER_H */
