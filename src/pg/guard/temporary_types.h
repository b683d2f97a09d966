/*
 * temporary_types.h
 *	  Refuses a temporary domain, enum or range type that would hide a built-in type.
 */
#ifndef RP_GUARD_TEMPORARY_TYPES_H
#define RP_GUARD_TEMPORARY_TYPES_H

#include "postgres.h"

#include "catalog/objectaccess.h"

/* ERROR if an ordinary role creates or renames such a type. Called by the object access hook. */
void rp_temporary_types_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id,
							   void *arg);

#endif /* RP_GUARD_TEMPORARY_TYPES_H */
