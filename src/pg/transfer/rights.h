/*
 * rights.h
 *	  Lists the owners and privileges of the objects that pg_dump does not create by name.
 */
#ifndef RP_TRANSFER_RIGHTS_H
#define RP_TRANSFER_RIGHTS_H

#include "postgres.h"

/* The query for P2P_COPY_RIGHTS; see list_columns.h. */
extern const char *const rp_rights_sql;

#endif /* RP_TRANSFER_RIGHTS_H */
