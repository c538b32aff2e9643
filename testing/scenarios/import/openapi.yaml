openapi: 3.0.3
info:
  title: Café
  version: "1"
servers:
  - url: https://cafe.example.com/v1
paths:
  /drinks:
    get:
      operationId: listDrinks
      responses:
        200:
          description: |
            All drinks,
            the newest first.
          content:
            application/json:
              schema:
                type: array
                items: { $ref: "#/components/schemas/Drink" }
    post:
      responses:
        201: { description: The new drink. }
  /drinks/{name}:
    get:
      parameters:
        - { name: name, in: path, required: true, example: café au lait }
      responses:
        200:
          description: One drink.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Drink" }
  /orders/{id}:
    get:
      parameters:
        - { name: id, in: path, required: true, schema: { type: integer } }
      responses:
        200: { description: One order. }
components:
  schemas:
    Drink:
      type: object
      required: [name]
      properties:
        name: { type: string }
        price: { type: number, minimum: 0, exclusiveMinimum: true, nullable: true }
        base: { $ref: "#/components/schemas/Drink" }
