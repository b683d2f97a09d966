/*
 * body_schemas.h
 *	  Finds the schemas whose objects the body of a function names without a schema.
 */
#ifndef RP_RIGHTS_BODY_SCHEMAS_H
#define RP_RIGHTS_BODY_SCHEMAS_H

#include "postgres.h"

#include "catalog/pg_proc.h"
#include "nodes/pg_list.h"

/* Return the OIDs of these schemas in the order of a search, without pg_catalog. Leaks memory. */
List *rp_body_schemas(const FormData_pg_proc *function, const char *body);
/* Return a number that increases whenever such a result can change. */
uint64 rp_body_schemas_version(void);

#endif /* RP_RIGHTS_BODY_SCHEMAS_H */
