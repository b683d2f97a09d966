import uuid

from django.db import models


class Item(models.Model):
    stock = models.PositiveIntegerField()


class Sale(models.Model):
    item = models.ForeignKey(Item, on_delete=models.PROTECT)
    receipt = models.UUIDField(default=uuid.uuid4)
