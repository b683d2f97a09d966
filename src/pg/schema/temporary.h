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
	RP_USES_TEMPORARY,			/* it depends on a temporary object, for example on the type of an argument */
	RP_IS_TEMPORARY				/* it is in a temporary schema, or belongs to an object there */
} RpTemporary;

/* Return what an object, with all its columns, has to do with temporary ones. Takes no lock on it. */
RpTemporary rp_temporary(const ObjectAddress *object);
/* Terminate the sessions whose temporary objects depend on these: ObjectAddress *. */
void		rp_temporary_users_end(const List *objects);

#endif							/* RP_SCHEMA_TEMPORARY_H */
