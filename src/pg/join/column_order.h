/*
 * column_order.h
 *	  Gives the columns of a table that inherits the order that they have on the sponsor.
 */
#ifndef RP_JOIN_COLUMN_ORDER_H
#define RP_JOIN_COLUMN_ORDER_H

#include "postgres.h"

#include "nodes/parsenodes.h"

#include "transfer/donor_session.h"

/*
 * Execute CREATE TABLE if its columns would get another order than on the sponsor, and return true.
 * Otherwise do nothing. orders: the list P2P_COPY_COLUMN_ORDERS. Needs a connection to SPI.
 */
bool rp_join_create_ordered(const char *text, const Node *statement, const RpJoinRows *orders);

#endif /* RP_JOIN_COLUMN_ORDER_H */
