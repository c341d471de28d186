region: fra
autoscaling: {enabled: true, scaler: hpa, predictive: {enabled: true, lead: 1h}}
