/*
 * domain_rows.h
 *	  Which rows an ALTER DOMAIN checks.
 */
#ifndef RP_SCHEMA_LATE_ROWS_DOMAIN_ROWS_H
#define RP_SCHEMA_LATE_ROWS_DOMAIN_ROWS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* Return the domain with this name, or InvalidOid. */
Oid rp_domain_find(const TypeName *name);

/*
 * Return whether ALTER DOMAIN can fail because of existing rows: ADD CONSTRAINT, SET NOT NULL,
 * VALIDATE CONSTRAINT.
 */
bool rp_domain_needs_rows(const AlterDomainStmt *alter);

/* Return the tables that have a column of a domain, or of a domain that is based on it. */
List *rp_domain_tables(Oid domain);

#endif /* RP_SCHEMA_LATE_ROWS_DOMAIN_ROWS_H */
