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
 * Return what an object, with all its columns, has to do with temporary ones. Takes no lock on it.
 */
RpTemporary rp_temporary(const ObjectAddress *object);

/*
 * The same for the temporary objects of all sessions. Unless the result is RP_NOT_TEMPORARY, *root
 * gets the object in a temporary schema with which the server would drop this one, and *schema gets
 * that schema.
 */
RpTemporary rp_temporary_root(const ObjectAddress *object, ObjectAddress *root, Oid *schema);

#endif /* RP_SCHEMA_TEMPORARY_H */
