/*
 * definitions.h
 *	  Digests of the definitions of objects, which are the same on every node.
 */
#ifndef RP_SCHEMA_DEFINITIONS_H
#define RP_SCHEMA_DEFINITIONS_H

#include "postgres.h"

/*
 * Compute digests of the local definitions of some objects. keys is a text[] that names the objects
 * (see "Names" in touched.c). Returns a jsonb that maps each key to its digest, or to null if the
 * object does not exist. Call rp_catalog_open() first.
 */
Datum rp_definitions(Datum keys);

/*
 * Return whether some objects are defined on this node exactly as on another node. definitions is
 * the result of rp_definitions() on the other node. Returns false if it lists no object.
 */
bool rp_definitions_are_here(Datum definitions);

#endif /* RP_SCHEMA_DEFINITIONS_H */
