/*
 * temporary.h
 *	  Which objects end with the session.
 */
#ifndef RP_SCHEMA_TEMPORARY_H
#define RP_SCHEMA_TEMPORARY_H

#include "postgres.h"

#include "catalog/objectaddress.h"

typedef enum RpTemporary
{
	RP_NOT_TEMPORARY = 0,
	/* it depends on a temporary object, for example on the type of an argument */
	RP_USES_TEMPORARY,
	RP_IS_TEMPORARY /* it is in a temporary schema, or belongs to an object there */
} RpTemporary;

/*
 * Return whether an object, including its columns, is temporary or depends on a temporary object.
 * Takes no lock on the object.
 */
RpTemporary rp_temporary(const ObjectAddress *object);

/*
 * Classify an object as rp_temporary() does, but for the temporary schemas of all sessions. Unless
 * the result is RP_NOT_TEMPORARY, set *root to the temporary object whose removal would also drop
 * the given one, and *schema to its schema.
 */
RpTemporary rp_temporary_root(const ObjectAddress *object, ObjectAddress *root, Oid *schema);

#endif /* RP_SCHEMA_TEMPORARY_H */
