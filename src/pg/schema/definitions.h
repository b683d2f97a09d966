/*
 * definitions.h
 *	  Digests of the definitions of objects, which are the same on every node.
 */
#ifndef RP_SCHEMA_DEFINITIONS_H
#define RP_SCHEMA_DEFINITIONS_H

#include "postgres.h"

/*
 * Return the local definitions of the objects that keys (text[], see touched.c) name. The result is
 * a jsonb that maps each key to the digest of the definition, or to null if the object does not
 * exist. Needs an open catalog.
 */
Datum rp_definitions(Datum keys);
/*
 * Given a result of rp_definitions() from another node, return whether it is not empty and matches
 * the local definitions.
 */
bool rp_definitions_are_here(Datum definitions);

#endif /* RP_SCHEMA_DEFINITIONS_H */
