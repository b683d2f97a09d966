/*
 * sent_type.h
 *	  The name by which nodes tell each other the type of a column.
 */
#ifndef RP_VALUES_SENT_TYPE_H
#define RP_VALUES_SENT_TYPE_H

#include "postgres.h"

#include "p2p_body.h"

/* Return the type of that name, or InvalidOid if there is none that counts for this table. */
Oid rp_sent_type(const char *name, Oid table);

/* Return its base type, or InvalidOid. */
Oid rp_sent_base_type(const char *name, Oid table);

/* Store the name that other nodes are told for a type and its modifier in column->type. */
void rp_sent_type_set(P2pColumn *column, Oid type, int32 typmod);

#endif /* RP_VALUES_SENT_TYPE_H */
