/*
 * temporary.h
 *	  Which objects end with the session.
 */
#ifndef RP_SCHEMA_TEMPORARY_H
#define RP_SCHEMA_TEMPORARY_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/* Whether an object is dropped at the end of a session, and why. */
typedef enum RpTemporary
{
	RP_NOT_TEMPORARY = 0,
	/* the object depends on a temporary object, for example on the type of an argument */
	RP_USES_TEMPORARY,
	RP_IS_TEMPORARY /* the object is in a temporary schema, or belongs to an object there */
} RpTemporary;

/*
 * Return whether an object, including its columns, is temporary or depends on a temporary object.
 * Takes no lock on the object.
 */
RpTemporary rp_temporary(const ObjectAddress *object);

/*
 * Return whether an object is temporary or depends on a temporary object, in any session. Unless
 * the result is RP_NOT_TEMPORARY, sets *root to the temporary object whose removal would also drop
 * `object`, and *schema to the schema of *root.
 */
RpTemporary rp_temporary_root(const ObjectAddress *object, ObjectAddress *root, Oid *schema);

/* Return whether an object is temporary, or belongs to a temporary one, in any session. */
bool rp_is_of_a_session(const ObjectAddress *object);

/*
 * ERROR if a temporary object uses a column whose type or expression has just changed. The server
 * would create that object again as the role of the command, and evaluate its literals. In a
 * worker, that could run the code of any session as a superuser.
 */
void rp_temporary_check_rebuilt(const ObjectAddress *column);

#endif /* RP_SCHEMA_TEMPORARY_H */
