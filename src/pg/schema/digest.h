/*
 * digest.h
 *	  The digest of one definition, computed from texts.
 */
#ifndef RP_SCHEMA_DIGEST_H
#define RP_SCHEMA_DIGEST_H

#include "postgres.h"

#include "query/catalog.h"

/*
 * Number of characters in the first part of a definition's digest, as a string for use in SQL. The
 * first part is called the structure. It leaves out the properties that commands set without
 * creating or dropping anything, such as privileges and comments. The second part covers those
 * properties.
 */
#define RP_STRUCTURE_LENGTH "32"

/*
 * The definition of one object, as two lists of texts (char *) in any order. Each list is hashed
 * into one part of the digest. RP_STRUCTURE_LENGTH explains the two parts.
 */
typedef struct RpDefinition
{
	List *structure;
	List *rest;
} RpDefinition;

/*
 * Append the text `structure` to definition->structure, and the text `rest` to definition->rest. A
 * NULL text is skipped.
 */
void rp_definition_add(RpDefinition *definition, char *structure, char *rest);

/*
 * Run a query with `object` as $1, and add each result row to the definition. The first column goes
 * to definition->structure, and the second to definition->rest. Call rp_catalog_open() first.
 */
void rp_definition_query(RpDefinition *definition, RpStatement *query, RpArg object);

/*
 * Return the digest of a definition in hexadecimal digits, palloc'd. Returns NULL if
 * definition->structure is empty.
 */
char *rp_definition_digest(RpDefinition *definition);

#endif /* RP_SCHEMA_DIGEST_H */
