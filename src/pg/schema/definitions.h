/*
 * definitions.h
 *	  Digests of the definitions of objects, which are the same on every node.
 */
#ifndef RP_SCHEMA_DEFINITIONS_H
#define RP_SCHEMA_DEFINITIONS_H

#include "postgres.h"

/*
 * A digest has two parts. The first one has this many characters. It leaves out what commands set
 * without creating or dropping anything, such as privileges and comments.
 */
#define RP_SHAPE_LENGTH "32"

/*
 * Return what keys (text[], see touched.c) stand for here, as jsonb: key -> digest of the
 * definition, or null if there is no such object. Needs an open catalog.
 */
Datum		rp_definitions(Datum keys);
/* Return whether such a jsonb of another node has any key, and all are defined the same here. */
bool		rp_definitions_are_here(Datum definitions);

#endif							/* RP_SCHEMA_DEFINITIONS_H */
