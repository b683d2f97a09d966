/*
 * definitions.h
 *	  Digests of the definitions of objects, which are the same on every node.
 */
#ifndef RP_SCHEMA_DEFINITIONS_H
#define RP_SCHEMA_DEFINITIONS_H

#include "postgres.h"

#include "support/catalog.h"

/*
 * A digest has two parts. The first one has this many characters. It leaves out what commands set
 * without creating or dropping anything, such as privileges and comments.
 */
#define RP_SHAPE_LENGTH "32"

/* The texts, char *, of which the two parts are hashes. Their order means nothing. */
typedef struct RpDefinition
{
	List	   *shape;
	List	   *rest;
} RpDefinition;

/* Add a text to each part; NULL: none. */
void		rp_definition_add(RpDefinition *definition, char *shape, char *rest);
/* Add the two columns of each row that a query returns for an object. Needs an open catalog. */
void		rp_definition_query(RpDefinition *definition, RpStatement *query, RpArg object);

/*
 * Return what keys (text[], see touched.c) stand for here, as jsonb: key -> digest of the
 * definition, or null if there is no such object. Needs an open catalog.
 */
Datum		rp_definitions(Datum keys);
/* Return whether such a jsonb of another node has any key, and all are defined the same here. */
bool		rp_definitions_are_here(Datum definitions);

#endif							/* RP_SCHEMA_DEFINITIONS_H */
