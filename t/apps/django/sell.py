# An instance of a shop. It sells the first item that is in stock, again and again.
import os
import time

import django
from django import db

django.setup()
from shop.models import Item, Sale


@db.transaction.atomic
def sell():
    item = Item.objects.select_for_update().filter(stock__gt=0).earliest("id")
    item.stock -= 1
    item.save()
    return Sale.objects.create(item=item)


while not os.path.exists(os.environ["RP_STOP"]):
    try:
        print("confirmed", sell().receipt, flush=True)
    except (db.OperationalError, db.InterfaceError) as error:  # those that a restart causes
        print(error, flush=True)
        time.sleep(0.1)
    db.close_old_connections()  # as Django does after each request
