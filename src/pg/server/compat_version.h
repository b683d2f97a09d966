/*
 * compat_version.h
 *	  The supported server versions, and differences that belong to no subject.
 */
#ifndef RP_SERVER_COMPAT_VERSION_H
#define RP_SERVER_COMPAT_VERSION_H

#include "postgres.h"

#if PG_VERSION_NUM < 150000 || PG_VERSION_NUM >= 200000
#error "replp2p supports PostgreSQL 15 to 19"
#endif

/* The PostgreSQL version of this build, as a number such as 150020. It is sent to peers. */
#define RP_SERVER_VERSION PG_VERSION_NUM
/* Return the major version of a version number, such as 15 for 150020. */
#define RP_MAJOR_OF(version) ((version) / 10000)

/*
 * PostgreSQL 18 has pg_noreturn, which precedes a declaration, instead of pg_attribute_noreturn().
 */
#if PG_VERSION_NUM < 180000
#define pg_noreturn pg_attribute_noreturn()
#endif

/* Whether COPY TO can read a partitioned table. */
#define RP_COPIES_PARTITIONED (PG_VERSION_NUM >= 190000)

/* Whether the server has escape_string_warning. PostgreSQL 19 has only standard strings. */
#define RP_WARNS_OF_ESCAPES (PG_VERSION_NUM < 190000)

#endif /* RP_SERVER_COMPAT_VERSION_H */
