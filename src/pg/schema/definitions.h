/*
 * definitions.h
 *	  Digests of the definitions of objects, which are the same on every node.
 */
#ifndef RP_SCHEMA_DEFINITIONS_H
#define RP_SCHEMA_DEFINITIONS_H

#include "postgres.h"

/*
 * Return what keys (text[], see touched.c) stand for here, as jsonb: key -> digest of the
 * definition, or null if there is no such object. Needs an open catalog.
 */
Datum rp_definitions(Datum keys);
/* Return whether such a jsonb of another node has any key, and all are defined the same here. */
bool rp_definitions_are_here(Datum definitions);

#endif /* RP_SCHEMA_DEFINITIONS_H */
