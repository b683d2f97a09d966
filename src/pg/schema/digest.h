/*
 * digest.h
 *	  The digest of one definition, computed from texts.
 */
#ifndef RP_SCHEMA_DIGEST_H
#define RP_SCHEMA_DIGEST_H

#include "postgres.h"

#include "support/catalog.h"

/*
 * A digest has two parts. The first part, the shape, has this many characters. It leaves out what
 * commands set without creating or dropping anything, such as privileges and comments.
 */
#define RP_SHAPE_LENGTH "32"

/* The texts, char *, of which the two parts are hashes. Their order does not matter. */
typedef struct RpDefinition
{
	List *shape;
	List *rest;
} RpDefinition;

/* Add a text to each part; NULL: none. */
void rp_definition_add(RpDefinition *definition, char *shape, char *rest);
/* Add the two columns of each row that a query returns for an object. Needs an open catalog. */
void rp_definition_query(RpDefinition *definition, RpStatement *query, RpArg object);
/* Return the digest, in hexadecimal digits; NULL if its first part has no text. */
char *rp_definition_digest(RpDefinition *definition);

#endif /* RP_SCHEMA_DIGEST_H */
