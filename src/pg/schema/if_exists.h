/*
 * if_exists.h
 *	  Commands that change nothing because of IF EXISTS or IF NOT EXISTS.
 */
#ifndef RP_SCHEMA_IF_EXISTS_H
#define RP_SCHEMA_IF_EXISTS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Return whether the command will do nothing but report that an object exists, or does not exist.
 * ERROR if it names a schema that the user may not use, or where nothing can be created.
 */
bool rp_if_exists_is_idle(Node *statement);

#endif /* RP_SCHEMA_IF_EXISTS_H */
