/*
 * function_address.h
 *	  Lets the server call a function of ours in place of one that it has looked up.
 */
#ifndef RP_SERVER_FUNCTION_ADDRESS_H
#define RP_SERVER_FUNCTION_ADDRESS_H

#include "postgres.h"

#include "fmgr.h"

/* Let calls through this FmgrInfo go to `address`. Returns where they have gone before. */
PGFunction rp_function_divert(FmgrInfo *function, PGFunction address);
/* Return whether calls through this FmgrInfo go to `address`. */
bool rp_function_goes_to(const FmgrInfo *function, PGFunction address);

#endif /* RP_SERVER_FUNCTION_ADDRESS_H */
