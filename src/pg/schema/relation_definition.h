/*
 * relation_definition.h
 *	  The definition of a table, index, view or sequence, as texts that are the same on every node.
 */
#ifndef RP_SCHEMA_RELATION_DEFINITION_H
#define RP_SCHEMA_RELATION_DEFINITION_H

#include "postgres.h"

#include "schema/digest.h"

/* Add the texts of a relation. Adds none if it does not exist. Needs an open catalog. */
void rp_relation_define(RpDefinition *definition, Oid relation);

#endif /* RP_SCHEMA_RELATION_DEFINITION_H */
