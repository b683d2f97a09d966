/*
 * sent_type.h
 *	  Finds a type that another node names for a column.
 */
#ifndef RP_ROWS_SENT_TYPE_H
#define RP_ROWS_SENT_TYPE_H

#include "postgres.h"

/* Return the type of that name, or InvalidOid if there is none that counts for this table. */
Oid rp_sent_type(const char *name, Oid table);

/* Return its base type, or InvalidOid. Here a domain may belong to any role. */
Oid rp_sent_base_type(const char *name, Oid table);

#endif /* RP_ROWS_SENT_TYPE_H */
