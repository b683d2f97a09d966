/*
 * relation_definition.h
 *	  The definition of a table, index, view or sequence, as texts that are the same on every node.
 */
#ifndef RP_SCHEMA_RELATION_DEFINITION_H
#define RP_SCHEMA_RELATION_DEFINITION_H

#include "postgres.h"

#include "schema/digest.h"

/*
 * Add texts that describe a relation to *definition, from which its digest is computed. Adds
 * nothing if the relation does not exist. Call rp_catalog_open() first.
 */
void rp_relation_define(RpDefinition *definition, Oid relation);

#endif /* RP_SCHEMA_RELATION_DEFINITION_H */
